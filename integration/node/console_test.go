//go:build system

package node

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// consoleLine returns the address of the console that a broker has printed, or "".
func consoleLine(t *testing.T, b *process.Broker) string {
	t.Helper()
	// With --trace, the trace of the first request can come before this line.
	banner := regexp.MustCompile(`(?m)^Blumfeld serves on `)
	wait.Until(t, "the broker has printed its first line", func() bool { return banner.MatchString(b.Stdout()) })
	match := regexp.MustCompile(`(?m)^Console: (\S+)$`).FindStringSubmatch(b.Stdout())
	if match == nil {
		return ""
	}
	return match[1]
}

// open opens a page like a browser. It returns the status and the text of the page at the end of all redirects.
func open(t *testing.T, url, password string) (status int, text string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if password != "" {
		req.SetBasicAuth("", password)
	}
	resp, err := httpClient().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// The broker prints the address of its console, and a browser sees the topics there.
func TestConsoleAddress(t *testing.T) {
	url := consoleLine(t, start(t, options(t, t.TempDir(), "--topic", "orders")))
	if status, text := open(t, url, ""); status != http.StatusOK || !strings.Contains(text, "orders") {
		t.Errorf("%s has status %d, want 200 and a page with the topic:\n%s", url, status, text)
	}
}

// On a listener for other machines, only a browser on this machine sees the console. With --console, all browsers need the password in a file.
func TestConsoleForOtherMachines(t *testing.T) {
	o := options(t, t.TempDir())
	o.Args = []string{"--override", fmt.Sprintf("listeners=PLAINTEXT://:%d", o.Port)}
	local := start(t, o)
	if url, want := consoleLine(t, local), fmt.Sprintf("http://localhost:%d", o.Port); url != want {
		t.Errorf("the broker prints the address %q, want %s", url, want)
	}
	if status, text := open(t, "http://"+o.Addr()+"/console/", ""); status != http.StatusOK {
		t.Errorf("a browser on this machine gets status %d, want 200:\n%s", status, text)
	}
	if err := local.Kill(); err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(t.TempDir(), "password")
	write := func(password string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("two apples")
	o.Args = append(o.Args, "--console", file, "--log-level", "debug", "--trace", "all")
	b := start(t, o)
	url := consoleLine(t, b)
	for _, step := range []struct {
		written, sent string // written: a new password in the file
		status        int
	}{
		{"", "", http.StatusUnauthorized},
		{"", "two pears", http.StatusUnauthorized},
		{"", "two apples", http.StatusOK},
		{"two plums", "two apples", http.StatusUnauthorized},
		{"", "two plums", http.StatusOK},
	} {
		if step.written != "" {
			write(step.written)
		}
		if status, _ := open(t, url, step.sent); status != step.status {
			t.Errorf("the password %q gets status %d, want %d", step.sent, status, step.status)
		}
	}
	if !strings.Contains(b.Stderr(), "have no TLS") {
		t.Errorf("the broker does not warn that the password is not encrypted:\n%s", b.Stderr())
	}
	if regexp.MustCompile("apples|pears|plums").MatchString(b.Stdout() + b.Stderr()) {
		t.Error("the broker has printed a password")
	}
}
