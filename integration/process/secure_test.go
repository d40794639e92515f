//go:build system

package process

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

// Each node makes an authority and a password at its start. Still the files of each must fit all brokers.
func TestSecureAfterJoining(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var built Built
	defer built.Remove()
	options, err := Joined(built.Binary(t), t.TempDir(), 3)
	check(err)
	n := ForTest(t, options...)
	check(n.Form(t.Context()))
	check(n.Stop(n.All()...))
	for i := range n.Options {
		n.Options[i].Args = []string{"--secure"}
		n.Processes[i], err = Launch(n.Options[i])
		check(err)
	}
	check(n.AwaitReady(t.Context(), n.All()...))
	for _, o := range n.Options {
		login, err := o.AdminLogin()
		check(err)
		cl, err := kgo.NewClient(append(ClientOptions(o.Addr()), login...)...)
		check(err)
		defer cl.Close()
		wait.Until(t, "the admin of "+o.Addr()+" gets an answer from each broker", func() bool {
			dirs, err := kadm.NewClient(cl).DescribeAllLogDirs(t.Context(), nil)
			return err == nil && len(dirs) == 3
		})
	}
}
