package repair

import (
	"io"
	"strings"
	"testing"

	"blumfeld/broker/config"
)

func TestOnlyControllerKeepsItsMetadata(t *testing.T) {
	values, _, err := config.Parse(config.Properties{
		"node.id": "1", "process.roles": "broker,controller", "controller.quorum.voters": "1@localhost:9093", "log.dirs": t.TempDir(),
		"listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093", "controller.listener.names": "CONTROLLER", "blumfeld.cluster.enable": "true",
	})
	if err != nil {
		t.Fatal(err)
	}
	var o Options
	o.Values = values
	if err := ResetMetadata(o, io.Discard); err == nil || !strings.Contains(err.Error(), "no other controller") {
		t.Errorf("the reset ends with %v", err)
	}
}
