package config

import (
	"fmt"
	"strings"
)

// Suggest adds the right spelling to an error that names one of these keys, if it looks misspelt. It is for commands and pages: responses have
// Kafka's texts.
func (t *Defs) Suggest(err error, keys ...string) error {
	for _, key := range keys {
		if _, known := t.Lookup(key); known || err == nil || !strings.Contains(err.Error(), key) {
			continue
		}
		if near, ok := t.Nearest(key); ok {
			return fmt.Errorf("%w (did you mean %s?)", err, near)
		}
	}
	return err
}
