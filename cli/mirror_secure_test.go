//go:build system

package cli

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

// Both sides run with --secure. The mirror has only a reader's rights at the source.
func TestMirrorBetweenSecureNodes(t *testing.T) {
	execute := func(out, notes io.Writer, input string, args ...string) call.Code {
		return call.Code(Execute(t.Context(), &call.Call{Terminal: terminal.New(strings.NewReader(input), out, notes), Dial: new(net.Dialer).DialContext}, args))
	}
	serve := func() (address, file string) {
		dir, ready, ended := t.TempDir(), make(firstWrite, 1), make(chan struct{})
		t.Cleanup(func() { <-ended })
		go func() {
			defer close(ended)
			execute(ready, t.Output(), "", "--secure", "--listeners", "SASL_SSL://127.0.0.1:0", "--log-dirs", dir)
		}()
		select {
		case output := <-ready:
			address = strings.Fields(output)[3]
		case <-ended:
			t.FailNow()
		}
		return address, filepath.Join(dir, "client", "client.properties")
	}
	want := func(code call.Code, file, words string, more ...string) string {
		t.Helper()
		var out, notes strings.Builder
		got := execute(&out, &notes, "secret", append(append(strings.Fields(words), more...), "--command-config", file)...)
		if t.Logf("%s\n%s%s", words, &out, &notes); got != code {
			t.Fatalf("exit code %d, want %d", got, code)
		}
		return out.String() + notes.String()
	}
	write := func(name string, text []byte) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	user := func(admin, name string) string {
		want(0, admin, "user create "+name)
		text, _ := os.ReadFile(admin)
		text = regexp.MustCompile(`username=".*password=".*"`).ReplaceAll(text, []byte(`username="`+name+`" password="secret"`))
		return write("client.properties", append(text, "\nbasic.auth.user.info="+name+":secret\n"...))
	}
	address, old := serve()
	reader, shop, schema := user(old, "reader"), user(old, "shop"), write("a.avsc", []byte(`"int"`))
	for _, words := range []string{
		"topic create orders", "acl add reader read,describe-configs topic:*", "acl add reader describe group:* cluster",
		"acl add shop write topic:orders", "acl add shop read topic:ord*",
	} {
		want(0, old, words)
	}
	want(0, shop, "schema register orders-value", schema)
	for _, flags := range []string{"", " --from-registry https://" + address} {
		_, here := serve()
		want(0, shop, "produce orders --raw")
		if plan := want(0, here, "mirror create old --from "+address+flags, "--from-config", reader); !strings.Contains(plan, "reader, shop") {
			t.Error("the plan lacks the missing users")
		}
		moved := user(here, "shop")
		want(0, here, "acl add shop describe cluster")
		want(call.Denied, here, "mirror promote old --fence", reader)
		want(0, here, "mirror promote old --fence", old)
		want(call.Denied, shop, "produce orders --raw")
		want(0, moved, "produce orders --raw")
		want(0, moved, "schema get orders-value")
		want(0, moved, "schema register orders-key", schema)
		want(call.Denied, moved, "mirror acls old --confirm --yes")
		want(call.Denied, here, "acl check shop read topic:orders")
		want(0, here, "mirror acls old --confirm --yes")
		want(0, here, "acl check shop read topic:orders")
		want(0, here, "mirror delete old --yes")
		want(0, here, "mirror unfence old --from-config", old)
	}
}
