package cli

import (
	"fmt"
	"strings"
	"testing"

	"blumfeld/broker"
	"blumfeld/broker/config"
)

func TestDurableFlag(t *testing.T) {
	for _, tc := range []struct{ args, variable, want string }{
		{"", "", "false"},
		{"--durable", "", "true"},
		{"--override blumfeld.durable=true", "", "true"},
		{"", "BLUMFELD_DURABLE=true", "false"},
		{"--container", "BLUMFELD_DURABLE=true", "true"},
		{"--container", "KAFKA_BLUMFELD_DURABLE=true", "true"},
		{"--container --durable=false", "BLUMFELD_DURABLE=true", "false"},
		{"--container", "BLUMFELD_DURABLE=yes", "Invalid value yes for configuration blumfeld.durable"},
	} {
		o, err := parse(append(strings.Fields(tc.args), "--log-dirs", t.TempDir()), environment{tc.variable})
		if err != nil {
			t.Fatal(err)
		}
		values, _, err := config.Parse(o.properties)
		got := fmt.Sprint(config.Durable.Of(values))
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s %s: got %s, want %s", tc.variable, tc.args, got, tc.want)
		}
	}
}

func TestTemporaryBrokerCannotBeDurable(t *testing.T) {
	values, _, err := config.Parse(config.Properties{config.Durable.Name(): "true"})
	if err != nil {
		t.Fatal(err)
	}
	err = broker.Run(t.Context(), withoutDurability(broker.Config{Values: values}))
	if err == nil || !strings.Contains(err.Error(), "never syncs") {
		t.Errorf("got %v, want a rejection", err)
	}
}
