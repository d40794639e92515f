package cli

import (
	"strings"
	"testing"

	"blumfeld/broker/config"
)

func TestWrongListenersGetARemedy(t *testing.T) {
	const want = "NAME://HOST:PORT"
	for _, value := range []string{"localhost:9093", ":9093", "PLAINTEXT://localhost"} {
		if _, _, err := config.Parse(config.Properties{"listeners": value}); err == nil || !strings.Contains(explainListeners(err).Error(), want) {
			t.Errorf("%s: the error %v gets no hint at %s", value, err, want)
		}
	}
}
