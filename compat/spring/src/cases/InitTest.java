package cases;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import suite.Witness;

@EmbeddedKafka(count = 3, topics = {"prices", "other"}, adminTimeout = 60, brokerProperties = "blumfeld.init=classpath:cluster.yaml")
class InitTest {
  @Test
  void clusterFile(EmbeddedKafkaBroker broker) throws Exception {
    String addresses = broker.getBrokersAsString();
    Witness.check(addresses);
    assertThat(Witness.replicas(addresses, "prices")).containsExactly(2, 2, 2);
    assertThat(Witness.replicas(addresses, "other")).containsExactly(3, 3);
    try (var consumer = Witness.consumer(addresses)) {
      broker.consumeFromAnEmbeddedTopic(consumer, "prices");
      assertThat(KafkaTestUtils.getSingleRecord(consumer, "prices").value()).isEqualTo("seeded");
    }
  }
}
