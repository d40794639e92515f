package terminal

import (
	"context"
	"os"

	"golang.org/x/term"

	"blumfeld/internal/lib/textfile"
)

// maxSecret is the longest line that AskSecret reads.
const maxSecret = 4 << 10

// AskSecret reads one line. A terminal shows the question, but not the answer. About the end of ctx, see Ask.
func (t *Terminal) AskSecret(ctx context.Context, question string) (string, error) {
	read := func() (string, error) { return textfile.ReadLine(t.In, maxSecret) }
	if t.InIsTerminal {
		t.Notef("%s ", question)
		defer t.Notef("\n")
	}
	if f, ok := t.In.(*os.File); ok && t.InIsTerminal {
		fd := int(f.Fd())
		state, err := term.GetState(fd)
		if err != nil {
			return "", err
		}
		defer term.Restore(fd, state) // after Ctrl-C, the shell needs its echo
		read = func() (string, error) {
			line, err := term.ReadPassword(fd)
			return string(line), err
		}
	}
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
