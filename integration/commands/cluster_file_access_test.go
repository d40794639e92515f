//go:build synctests && long

package commands

import (
	"strings"
	"testing"

	"blumfeld/cli/call"
)

// deployer creates the user ci with these ACLs, and returns its flag for a command.
func (g guarded) deployer(acls ...string) string {
	g.runAs(pipes("ci-secret\n"), "user", "create", "ci").want(0)
	for _, acl := range acls {
		g.do("acl add ci " + acl).want(0)
	}
	return "--command-config=" + g.login("ci", "ci-secret")
}

func TestApplyPasswords(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		asCI := c.deployer("all cluster")
		apply := func(name, password string, flags ...string) result {
			file := "users: {" + name + ": {password: {env: PASSWORD}}}"
			r := c.runAs(user{env: []string{"PASSWORD=" + password}}, c.applyArgs(file, flags...)...)
			if strings.Contains(r.out+r.err, password) {
				t.Errorf("the output contains the password:\n%s%s", r.out, r.err)
			}
			return r
		}
		logsIn := func(password string, mechanism string) []string {
			return []string{"topic", "list", "--command-config", c.login("ann", password, "sasl.mechanism="+mechanism)}
		}

		apply("ann", "first-secret", asCI, "--json").want(0, `"kind":"user"`)
		apply("ann", "first-secret", asCI).want(0, noChanges+`\z`)
		apply("ann", "second-secret", asCI, "--dry-run", "--json").want(call.Unwell, `"key":"password"`)
		c.run(logsIn("first-secret", "SCRAM-SHA-512")...).want(0)
		apply("ann", "second-secret", asCI).want(0, `update user ann`)
		c.until(logsIn("second-secret", "SCRAM-SHA-256"))
		c.until(logsIn("second-secret", "SCRAM-SHA-512"))

		// The super user's listener has no SASL.
		apply("ann", "third-secret").want(0, noChanges, `passwords were not compared`)
		apply("ann", "third-secret", "--reset-passwords").want(0, `update user ann`)
		c.until(logsIn("third-secret", "SCRAM-SHA-512"))

		apply("ci", "other-secret", asCI).want(call.Failed, `which this client uses`)
		apply("bob", "bob-secret", asCI, "--prune", "--yes").want(0, `delete user ann`, `user ci .* is kept`)
		c.run("user", "list", asCI).want(0, `\A.*\nbob .*\nci .*\n\z`)
	})
}

func TestApplyDoesNotLockOutTheCaller(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		asCI := c.deployer("all cluster topic:*")
		const file = "topics: {orders: }\nacls:\n" +
			"- {principal: app, allow: consumer, resources: ['topic:orders', 'group:app-*']}\n"
		c.applyFile(file+"- {principal: '*', deny: all, resources: cluster}", asCI).want(call.Failed,
			`:4: this ACL could lock out User:ci`)
		c.applyFile(file+"quotas: [{user: <default>, request_percentage: 0.0001}]", asCI).want(call.Failed,
			`:4: .*lock out`)
		c.do("topic describe orders").want(call.NotFound)

		c.applyFile(file, asCI, "--prune", "--yes").want(0, `delete acl allow User:nobody`,
			`User:ci all cluster .* is kept`)
		c.applyFile(file, asCI, "--prune").want(0, noChanges)
		c.applyFile(file, "--prune", "--yes").want(0, `delete acl allow User:ci all cluster`) // as the super user
	})
}

func TestApplyWithAPartialView(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		asCI := c.deployer("all topic:team-*")
		c.applyFile("topics: {team-a: , team-b: , secret-a: }").want(0)
		const file = "topics: {team-a: }"
		c.applyFile(file, asCI).want(0, noChanges)
		c.applyFile("topics: {secret-a: }", asCI, "--dry-run").want(call.Denied, `cannot describe topic secret-a`)
		c.applyFile(file+"\nquotas: [{user: a, producer_byte_rate: 1MB}]", asCI, "--dry-run").want(call.Denied)

		checkPartial := func() {
			c.applyFile(file, asCI, "--prune", "--yes").want(call.Denied, `cannot prune topics`)
			partial := c.run("cluster", "export", asCI).want(call.Denied, `\A# INCOMPLETE: topics`, `team-b`).out
			c.applyFile(partial, "--prune", "--yes").want(call.Usage, `incomplete export`)
		}
		checkPartial()
		c.do("acl add ci describe,describe-configs cluster").want(0)
		checkPartial()
		c.applyFile("topics: {team-c: }\nacls: [{principal: a, allow: read, resources: 'topic:a'}]",
			asCI).want(call.Denied, `Alter permission`)
		c.do("acl add ci all topic:*").want(0)
		c.applyFile(file, asCI, "--prune", "--dry-run").want(call.Unwell, `2 to delete`)
		c.do("acl add ci describe topic:secret-* --deny").want(0)
		checkPartial()
	})
}
