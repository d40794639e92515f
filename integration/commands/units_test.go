//go:build synctests && long

package commands

import (
	"testing"

	"blumfeld/cli/call"
)

func TestUnitsAndMisspeltKeys(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, fresh, group := c.hourlyTopic("orders", 1), c.name("fresh"), c.name("billing")
		const hint = `did you mean retention\.ms\?`
		c.run("topic", "create", fresh, "-c", "retension.ms=7d").want(call.Failed, hint)
		c.run("topic", "create", fresh, "-c", "retention.ms=6M").want(call.Failed, `"6M" is not a valid duration`)
		c.run("topic", "create", fresh+":1,retention.ms=2d", "-c", "retention.bytes=1GiB").want(0)
		c.until([]string{"topic", "describe", fresh}, `^retention.ms +172800000 `, `^retention.bytes +1073741824 `)

		c.run("topic", "alter", orders, "retention.ms=2w").want(0, ` 1209600000$`)
		c.run("topic", "alter", orders, "retention.ms=1h").want(call.Usage, ` 3600000$`, `may delete records`)
		c.run("topic", "alter", orders, "retention.bytes=1,5GB", "-y").want(call.Failed, `is not a valid size`)
		c.run("topic", "alter", orders, "retension.ms=7d").want(call.Failed, hint)
		c.run("topic", "alter", orders, "--unset", "retension.ms").want(call.Failed, hint)

		c.cluster("config set --group %s consumer.session.timeout.ms=50s", group).want(0)
		c.awaitCluster("config --group "+group, 0, `^consumer.session.timeout.ms .* 50000$`)
		c.cluster("config set --group %s consumer.sesion.timeout.ms=50s", group).want(call.Failed, `did you mean consumer.session.timeout.ms`)
		c.cluster("config set log.retension.ms=7d").want(call.NotFound, `did you mean log.retention.ms`)
	})
}
