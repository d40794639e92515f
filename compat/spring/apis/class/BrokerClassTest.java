package cases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.ServerSocket;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import suite.Witness;

/** Tests that construct the broker themselves, as EmbeddedKafkaRule does. */
class BrokerClassTest {
  private final EmbeddedKafkaBroker broker = new EmbeddedKafkaBroker(1, true, 3, "orders").adminTimeout(60);

  @AfterEach
  void stop() {
    broker.destroy();
  }

  @Test
  void fixedPortIsKnownBeforeStartup() throws Exception {
    int port = Witness.freePort();
    assertThat(broker.kafkaPorts(port).getBrokerAddresses()).singleElement().hasToString("127.0.0.1:" + port);
    broker.afterPropertiesSet();
    Witness.check("127.0.0.1:" + port);
    assertThat(Witness.replicas(broker.getBrokersAsString(), "orders")).containsExactly(1, 1, 1);
  }

  @Test
  void listeners() throws Exception {
    int port = Witness.freePort();
    broker.brokerProperties(Map.of("listeners", "PLAINTEXT://localhost:" + port, "port", "" + port)).afterPropertiesSet();
    assertThat(broker.getBrokerAddress(0).getPort()).isEqualTo(port);
    Witness.write(broker.getBrokersAsString(), "orders", "apple");
  }

  @Test
  void restartKeepsTheAddress() throws Exception {
    broker.brokerListProperty("restarted.brokers").afterPropertiesSet();
    String address = broker.getBrokersAsString();
    broker.destroy();
    assertThat(System.getProperty("restarted.brokers")).isNull();
    broker.afterPropertiesSet();
    assertThat(System.getProperty("restarted.brokers")).isEqualTo(address);
    Witness.write(address, "orders", "apple");
  }

  @Test
  @Tag("blumfeld")
  void testOverridesTheDefaults() throws Exception {
    broker.brokerProperty("blumfeld.kafka.defaults", 4).afterPropertiesSet();
    assertThat(Witness.property(broker.getBrokersAsString(), "log.message.timestamp.after.max.ms")).isEqualTo("3600000");
  }

  @Test
  @Tag("blumfeld")
  void takenPort() throws Exception {
    try (ServerSocket taken = Witness.takePort()) {
      assertThatThrownBy(broker.kafkaPorts(taken.getLocalPort())::afterPropertiesSet)
          .hasMessageContainingAll(":" + taken.getLocalPort(), "@DirtiesContext").hasMessageNotContaining("--");
    }
  }

  @Test
  @Tag("blumfeld")
  void serverInternals() {
    assertThatThrownBy(broker::getKafkaServers).isInstanceOf(UnsupportedOperationException.class)
        .hasMessageContainingAll("getKafkaServers()", "blumfeld.spring.enabled");
  }
}
