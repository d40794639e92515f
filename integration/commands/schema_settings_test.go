//go:build synctests && long

package commands

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
)

func TestSchemaSettings(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		schema := func(words string) result { return c.run(strings.Fields("schema " + words)...) }
		register := func(text string) result {
			return c.runAs(pipes(text), "schema", "register", "a/b", "-", "--format", "avro")
		}
		schema("compatibility a/b").want(0, `of a/b is BACKWARD\.`, `no schema yet`)
		register(`"int"`).want(0)
		register(`"string"`).want(call.Failed)
		schema("compatibility a/b none --json").want(0, `\A\{"compatibility":"NONE","subject":"a/b"\}\n\z`)
		register(`"string"`).want(0)
		schema("compatibility --global full-transitive").want(0, `of the registry is FULL_TRANSITIVE`)
		for range 2 {
			schema("compatibility a/b --unset").want(0, `is FULL_TRANSITIVE`)
		}
		schema("compatibility --global --unset").want(0, `is BACKWARD`)

		schema("mode a/b readonly").want(0, `is READONLY`)
		register(`"bytes"`).want(call.Failed, `read-only`)
		schema("mode a/b import").want(call.Failed, `force`)
		schema("mode a/b import --force").want(0, `is IMPORT`)
		schema("mode --global readonly_override").want(0)
		schema("mode a/b readonly").want(0, `is READONLY_OVERRIDE`, `not in effect`)
		schema("mode --global --unset").want(0)
		schema("mode a/b --unset").want(0, `is READWRITE`)
		for _, wrong := range []string{"mode", "mode a/b full", "mode a/b readonly --unset", "mode --global a/b readonly", "compatibility .. none"} {
			schema(wrong).want(call.Usage)
		}

		api, err := sr.NewClient(sr.URLs(c.brokers[0]), sr.HTTPClient(&http.Client{Transport: &http.Transport{DialContext: c.dial, DisableKeepAlives: true}}))
		c.nodes.Check(err)
		c.nodes.Check(api.Do(t.Context(), "PUT", "/config/other", map[string]any{"normalize": true}, new(any)))
		schema("compatibility other full").want(0)
		schema("compatibility other --unset").want(call.Usage, `also unsets normalize`)
		schema("compatibility other --unset --yes").want(0, `is BACKWARD`)
	})
}
