package terminal

import (
	"fmt"
	"io"

	"blumfeld/internal/lib/escape"
)

// Escape writes control characters and bytes that are not UTF-8 as Go does: \n, \x1b, \u202e. The result is one line.
func Escape(s string) string { return escape.Text(s) }

// escaped formats a value as usual, and then escapes the text.
type escaped struct{ value any }

func (e escaped) Format(f fmt.State, verb rune) {
	io.WriteString(f, Escape(fmt.Sprintf(fmt.FormatString(f, verb), e.value)))
}

func escapeAll(values []any) []any {
	all := make([]any, len(values))
	for i, v := range values {
		all[i] = escaped{v}
	}
	return all
}
