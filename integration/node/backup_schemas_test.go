//go:build system

package node

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRestoreBringsSchemasBack(t *testing.T) {
	for _, state := range []string{"running", "stopped"} {
		t.Run(state, func(t *testing.T) {
			l := &lostMetadata{t: t, o: options(t, t.TempDir()), backup: filepath.Join(t.TempDir(), "backup")}
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			want := func(code int, text string, args ...string) {
				t.Helper()
				if exit := l.command(args...); exit.Code != code || !strings.Contains(exit.Stdout+exit.Stderr, text) {
					t.Fatalf("%v ended with %+v, want exit code %d and %q", args, exit, code, text)
				}
			}
			register := func(kind string) string {
				t.Helper()
				resp, err := httpClient().Post("http://"+l.o.Addr()+"/subjects/"+kind+"/versions", "application/json", strings.NewReader(`{"schema":"\"`+kind+`\""}`))
				check(err)
				defer resp.Body.Close()
				body, err := io.ReadAll(resp.Body)
				if check(err); resp.StatusCode != http.StatusOK {
					t.Fatalf("the registry answers %s", body)
				}
				return string(body)
			}
			b := start(t, l.o)
			first := register("int")
			if state == "stopped" {
				check(b.Kill())
			}
			want(0, "includes the schemas", "backup", l.backup)
			if state == "running" {
				check(b.Kill())
			}
			check(os.RemoveAll(filepath.Join(l.o.Dir, "_schemas-0")))
			check(os.WriteFile(filepath.Join(l.o.Dir, "__cluster_metadata-0/member/snap/db"), []byte("damaged"), 0o600))
			want(1, "--replace", "restore", l.backup)
			want(0, "member-old-", "restore", l.backup, "--replace")
			start(t, l.o)
			if next := register("long"); !strings.Contains(next, `"id":100002`) {
				t.Errorf("a new schema gets %s, want an id that no lost schema had", next)
			}
			if again := register("int"); again != first {
				t.Errorf("the schema is %s, but was %s", again, first)
			}
		})
	}
}
