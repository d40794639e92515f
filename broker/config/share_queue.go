package config

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"blumfeld/internal/queue"
)

// maxHeaderName is the maximum length of share.delivery.time.header in bytes.
const maxHeaderName = 255

func queueDuration() Rule { return between(0, float64(queue.MaxDelay.Milliseconds())) }

// checkHeaderName rejects names that are almost certainly mistakes. A name that no record has would silently disable
// the delay.
func checkHeaderName(key, name string) error {
	switch {
	case len(name) > maxHeaderName:
		return errorf("Invalid value for configuration %s: A header name must be no longer than %d bytes",
			key, maxHeaderName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return invalid(strconv.Quote(name), key, "A header name must be printable UTF-8 text")
	}
	return nil
}

// checkBackoff rejects an explicit maximum below the backoff. Each value must be valid.
func (v Values) checkBackoff(overrides map[string]string) error {
	_, explicit := overrides[ShareRetryBackoffMaxMs.Name()]
	backoff, limit := ShareRetryBackoffMs.Of(v, overrides), ShareRetryBackoffMaxMs.Of(v, overrides)
	if explicit && limit < backoff {
		return errorf("%s (%d) must be greater than or equal to %s (%d)",
			ShareRetryBackoffMaxMs.Name(), limit, ShareRetryBackoffMs.Name(), backoff)
	}
	return nil
}

// QueueRules returns the queue settings of a group with these overrides. No broker property affects them.
func QueueRules(overrides map[string]string) queue.Rules {
	var v Values
	rules := queue.Rules{
		Backoff:    Millis(ShareRetryBackoffMs.Of(v, overrides)),
		Ordered:    ShareOrdering.Of(v, overrides) == "key",
		Delay:      Millis(ShareDeliveryDelayMs.Of(v, overrides)),
		TimeHeader: ShareDeliveryTimeHeader.Of(v, overrides),
	}
	if rules.Backoff > 0 {
		rules.MaxBackoff = max(rules.Backoff, Millis(ShareRetryBackoffMaxMs.Of(v, overrides)))
	}
	return rules
}

// QueueKeysIn returns the names of the queue settings among a group's overrides, in alphabetical order.
func QueueKeysIn(overrides map[string]string) (names []string) {
	for d := range GroupDefs().All() {
		if _, set := overrides[d.Name]; set && d.ofQueue {
			names = append(names, d.Name)
		}
	}
	return names
}
