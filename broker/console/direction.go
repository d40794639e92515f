package console

import (
	"bytes"
	"regexp"
	"strings"

	"blumfeld/internal/lib/escape"
)

// directionControls are Unicode's embeddings, overrides and isolates. With them, a name or a record can look like
// another one, and reorder the text that follows it. The marks U+200E and U+200F are normal in right-to-left text.
const directionControls = "\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069"

// escapeDirectionControls makes these characters visible in the output of a template, as in \u202e. Attributes and
// text areas keep them, because a form must submit the exact value.
func escapeDirectionControls(html []byte) []byte {
	occurs := func(r rune) bool { return bytes.ContainsRune(html, r) }
	if !strings.ContainsFunc(directionControls, occurs) {
		return html
	}
	// The template has escaped <, > and " in all data, so these belong to our own markup.
	tokens := regexp.MustCompile(`<textarea[^<]*|<(?:"[^"]*"|[^">])*>|[` + directionControls + `]`)
	return tokens.ReplaceAllFunc(html, func(token []byte) []byte {
		if token[0] == '<' {
			return token
		}
		return []byte(escape.Text(string(token)))
	})
}
