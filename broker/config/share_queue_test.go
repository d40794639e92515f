package config

import (
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/internal/queue"
)

func TestQueueRules(t *testing.T) {
	for given, want := range map[string]queue.Rules{
		"":                                     {},
		"share.retry.backoff.max.ms=10":        {},
		"share.ordering=none":                  {},
		"share.ordering= key ":                 {Ordered: true},
		"share.retry.backoff.ms=1000":          {Backoff: time.Second, MaxBackoff: 15 * time.Minute},
		"share.retry.backoff.ms=604800000":     {Backoff: queue.MaxDelay, MaxBackoff: queue.MaxDelay},
		"share.delivery.delay.ms= 2000":        {Delay: 2 * time.Second},
		"share.delivery.time.header= ":         {},
		"share.delivery.time.header=Fällig am": {TimeHeader: "Fällig am"},

		"share.retry.backoff.ms=1000;share.retry.backoff.max.ms=1000": {Backoff: time.Second, MaxBackoff: time.Second},
	} {
		if err := parse(t, nil).ValidateGroup(settings(given)); err != nil {
			t.Errorf("%q is rejected: %v", given, err)
		}
		if got := QueueRules(settings(given)); got != want {
			t.Errorf("%q: %+v, want %+v", given, got, want)
		}
	}
}

func TestInvalidQueueSettings(t *testing.T) {
	for given, cause := range map[string]string{
		"share.retry.backoff.ms=-1":                                "must be at least 0",
		"share.retry.backoff.max.ms=-1":                            "must be at least 0",
		"share.delivery.delay.ms=-1":                               "must be at least 0",
		"share.retry.backoff.ms=604800001":                         "no more than 604800000",
		"share.retry.backoff.max.ms=604800001":                     "no more than 604800000",
		"share.delivery.delay.ms=604800001":                        "no more than 604800000",
		"share.delivery.delay.ms=9223372036854775807":              "no more than 604800000",
		"share.delivery.delay.ms=5s":                               "Not a number",
		"share.ordering=partition":                                 "one of: none, key",
		"share.delivery.time.header=a\nb":                          `value "a\nb" for`,
		"share.delivery.time.header=\xff":                          "printable UTF-8",
		"share.delivery.time.header=" + strings.Repeat("x", 256):   "no longer than 255 bytes",
		"share.retry.backoff.ms=100;share.retry.backoff.max.ms=99": "(99) must be greater than or equal to",
	} {
		if err := parse(t, nil).ValidateGroup(settings(given)); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: error %v, want one with %q", given, err, cause)
		}
	}
}

func TestQueueSettingsAreDescribedOnlyIfSet(t *testing.T) {
	described := map[string]string{}
	for _, e := range parse(t, nil).DescribeGroup(settings("share.ordering=key"), nil) {
		described[e.Name] = *e.Value
	}
	if got := QueueKeysIn(described); !slices.Equal(got, []string{"share.ordering"}) || described[got[0]] != "key" {
		t.Errorf("the described queue settings are %v, want only share.ordering=key", got)
	}
}
