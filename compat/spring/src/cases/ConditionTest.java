package cases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import suite.Witness;

/** The annotation without Spring's test context, and the methods of the broker. */
@EmbeddedKafka(topics = "news", adminTimeout = 60)
class ConditionTest {
  private final EmbeddedKafkaBroker broker;
  private final String address;

  ConditionTest(EmbeddedKafkaBroker broker) {
    this.broker = broker;
    address = broker.getBrokersAsString();
  }

  @Test
  void defaults() throws Exception {
    Witness.check(address);
    assertThat(EmbeddedKafkaCondition.getBroker()).isSameAs(broker);
    assertThat(System.getProperty("spring.embedded.kafka.brokers")).isEqualTo(address);
    assertThat(System.getProperty("spring.kafka.bootstrap-servers")).isEqualTo(Witness.bootIsAtLeast(3) ? address : null);
    assertThat(KafkaTestUtils.producerProps(broker)).containsEntry("bootstrap.servers", address);
    assertThat(broker.getPartitionsPerTopic()).isEqualTo(2);
    assertThat(Witness.replicas(address, "news")).containsExactly(1, 1);
  }

  @Test
  void addTopics() throws Exception {
    broker.addTopics("a");
    broker.addTopics(new NewTopic("b", 3, (short) 1));
    assertThat(broker.addTopicsWithResults(new NewTopic("c", 1, (short) 1))).containsEntry("c", null);
    var results = broker.addTopicsWithResults("a", "d");
    assertThat(results).containsEntry("d", null);
    assertThat(results.get("a")).hasCauseInstanceOf(TopicExistsException.class);
    assertThat(broker.getTopics()).contains("news", "a", "b", "c", "d");
    assertThat(Witness.replicas(address, "a")).hasSize(2);
    assertThat(Witness.replicas(address, "b")).hasSize(3);

    assertThatThrownBy(() -> broker.addTopics("a")).isInstanceOf(KafkaException.class).hasRootCauseInstanceOf(TopicExistsException.class);
    assertThatIllegalArgumentException().isThrownBy(() -> broker.addTopics(new NewTopic("b", 3, (short) 1)));
    assertThatIllegalArgumentException().isThrownBy(() -> broker.addTopics(new NewTopic("b", 3, (short) 2)));
  }

  @Test
  void consume() throws Exception {
    Witness.write(address, "news", "old");
    for (Consumer<KafkaConsumer<String, String>> fromStart : List.<Consumer<KafkaConsumer<String, String>>>of(
        broker::consumeFromAllEmbeddedTopics, c -> broker.consumeFromAnEmbeddedTopic(c, "news"), c -> broker.consumeFromEmbeddedTopics(c, "news"))) {
      try (var consumer = Witness.consumer(address)) {
        fromStart.accept(consumer);
        assertThat(KafkaTestUtils.getSingleRecord(consumer, "news").value()).isEqualTo("old");
      }
    }
    for (Consumer<KafkaConsumer<String, String>> fromEnd : List.<Consumer<KafkaConsumer<String, String>>>of(
        c -> broker.consumeFromAllEmbeddedTopics(c, true), c -> broker.consumeFromAnEmbeddedTopic(c, true, "news"), c -> broker.consumeFromEmbeddedTopics(c, true, "news"))) {
      try (var consumer = Witness.consumer(address)) {
        fromEnd.accept(consumer);
        Witness.write(address, "news", "new");
        assertThat(KafkaTestUtils.getSingleRecord(consumer, "news").value()).isEqualTo("new");
        assertThatIllegalStateException().isThrownBy(() -> broker.consumeFromAnEmbeddedTopic(consumer, "unknown"));
      }
    }
  }
}
