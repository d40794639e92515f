//go:build system

package process

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

func TestSecureJoinedNodesRestartOneByOne(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var built Built
	defer built.Remove()
	options, err := Joined(built.Binary(t), t.TempDir(), 3, "--secure")
	check(err)
	n := ForTest(t, options...)
	check(n.Form(t.Context()))
	login, err := options[0].AdminLogin()
	check(err)
	for i, addr := range n.Addrs() {
		check(n.Stop(i))
		check(n.Start(t.Context(), i))
		cl, err := kgo.NewClient(append(ClientOptions(addr), login...)...)
		check(err)
		defer cl.Close()
		wait.Until(t, "the admin sees three brokers", func() bool {
			m, err := kadm.NewClient(cl).BrokerMetadata(t.Context())
			return err == nil && len(m.Brokers) == 3
		})
	}
	check(n.Kill(2))
	if err := n.Stop(2); err == nil || !strings.Contains(err.Error(), "node 3 ended before") {
		t.Errorf("Stop of a dead node returns the error %v, want one that says so", err)
	}
}
