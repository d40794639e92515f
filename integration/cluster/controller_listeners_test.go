//go:build system

package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"blumfeld/integration/process"
)

// TestChangeControllerListener moves the nodes to a listener with another protocol, by Kafka's three rolling restarts.
func TestChangeControllerListener(t *testing.T) {
	t.Parallel()
	c := newNodesWithControllers(t)
	var secure, voters []string
	for i := 3; i < 6; i++ {
		port, err := process.FreePort()
		c.Check(err)
		secure = append(secure, process.Options{Port: port}.Addr())
		voters = append(voters, fmt.Sprint(i+1, "@", secure[i-3]))
	}
	c.StartAll()
	c.CreateTopic(c.Admin, topic, 3)
	for step, names := range []string{"CONTROLLER,SECURE", "SECURE,CONTROLLER", "SECURE"} {
		for _, i := range []int{3, 0, 4, 1, 5, 2} {
			properties := []string{
				"controller.listener.names=" + names, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT",
				"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
				`listener.name.secure.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" ` +
					`password="secret" user_node="secret";`,
			}
			if step > 0 {
				properties = append(properties, "controller.quorum.voters="+strings.Join(voters, ","))
			}
			if i >= 3 {
				listeners := "listeners=SECURE://" + secure[i-3]
				if step < 2 {
					listeners += ",CONTROLLER://" + c.options[i].Addr()
				}
				properties = append(properties, listeners)
			}
			c.Stop(i)
			c.options[i].Args = slices.Concat(c.options[i].Args, overrides(properties...))
			var err error
			c.brokers[i], err = process.Launch(c.options[i])
			c.Check(err)
			c.awaitReady(i)
			name := fmt.Sprint("after-", step, "-", i)
			c.CreateTopic(c.Admin, name, 1)
			c.AwaitInSync(c.Admin, name)
		}
	}
}
