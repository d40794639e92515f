package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/broker/config"
	"blumfeld/integration/wait"
)

func TestSilentConnectionsGiveWayAtTheAdminPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWith(t, config.Properties{
			"listeners": "CLIENT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093", "controller.listener.names": "CONTROLLER", "max.connections": "1",
			"listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "inter.broker.listener.name": "CLIENT",
			"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
			config.JAASKey("CLIENT", "PLAIN"):     `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="a";`,
			config.JAASKey("CONTROLLER", "PLAIN"): `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="a";`,
		}, func(c *Config) { c.AdminPorts = true })
		for _, port := range []string{"9092", "9093"} {
			r.at(port).dial()
			wait.Pass(time.Second)
		}
		for _, port := range []string{"9093", "9092"} { // the ports count separately, so the oldest connection is not the one in the way
			if _, err := r.at(port).logIn("admin", "a"); err != nil {
				t.Errorf("port %s: %v", port, err)
			}
		}
	})
}
