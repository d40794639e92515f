//go:build system

package pod

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

func TestExplainDrainedVolume(t *testing.T) {
	var built process.Built
	t.Cleanup(built.Remove)
	options, err := process.Joined(built.Binary(t), t.TempDir(), 2)
	if err != nil {
		t.Fatal(err)
	}
	nodes := process.ForTest(t, options...)
	if err := nodes.Form(t.Context()); err != nil {
		t.Fatal(err)
	}

	client, err := kgo.NewClient(process.ClientOptions(options[0].Addr())...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	wait.For(t, func() error { return admin.New(client).Drain(t.Context(), 2) })
	wait.Receive(t, nodes.Processes[1].Exited())

	exit, err := process.Run(t.Context(), nodes.Options[1])
	if err != nil {
		t.Fatal(err)
	}
	expectAdvice(t, errors.New(exit.Stderr), "kubectl -n shop delete pvc/data-kafka-4 pod/kafka-4", "--log-dirs")
}
