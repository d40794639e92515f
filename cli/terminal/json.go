package terminal

import (
	"encoding/json"

	"blumfeld/internal/lib/escape"
)

// JSON prints a value on Out as one line.
func (t *Terminal) JSON(value any) error {
	encoder := json.NewEncoder(escape.JSONWriter{W: t.Out})
	encoder.SetEscapeHTML(false)
	return encoder.Encode(value)
}
