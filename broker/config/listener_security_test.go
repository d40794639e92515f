package config

import "testing"

func TestListenerKeyInUpperCaseIsNotIgnoredSilently(t *testing.T) {
	for key, want := range map[string]int{"listener.name.SECURE.ssl.client.auth": 1, "listener.name.secure.ssl.client.auth": 0} {
		if _, warnings, err := Parse(Properties{key: "required"}); err != nil || len(warnings) != want {
			t.Errorf("%s: warnings %v, error %v; want %d warnings", key, warnings, err, want)
		}
	}
}

func TestOnlyListenersWithTLSUseItsKeys(t *testing.T) {
	v := parse(t, Properties{"listeners": "PLAINTEXT://:9092,SSL://:9093"})
	for listener, want := range map[string]string{"ssl": "", "plaintext": withoutEffect, "typo": withoutEffect} {
		if got := v.WithoutEffect(ListenerPrefix(listener)+"ssl.client.auth", "required"); got != want {
			t.Errorf("%s: got %q, want %q", listener, got, want)
		}
	}
}
