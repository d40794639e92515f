//go:build synctests && long

package commands

import "testing"

func TestSchemaWarnings(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		pair := saved(t, "pair.json", `{"prefixItems":[{"type":"integer"}]}`)
		order := saved(t, "order.avsc", `{"type":"record","name":"Order","fields":[{"name":"city","type":"string","default":null}]}`)
		for _, command := range []string{"check", "register"} {
			c.run("schema", command, "pair", pair).want(0, `Warning: .*prefixItems is not checked.*2020-12`)
			c.run("schema", command, "order", order).want(0, `Warning: invalid default for field city`)
		}
	})
}
