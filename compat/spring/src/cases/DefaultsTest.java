package cases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import suite.Witness;

/** The broker has the defaults of the Kafka version that it replaces. */
@EmbeddedKafka(topics = "clicks", adminTimeout = 60)
class DefaultsTest {
  @Test
  void onlyKafka4RejectsFutureTimestamps(EmbeddedKafkaBroker broker) throws Exception {
    String address = broker.getBrokersAsString();
    Witness.check(address);
    long tomorrow = System.currentTimeMillis() + Duration.ofDays(1).toMillis();
    try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", address), new StringSerializer(), new StringSerializer())) {
      var result = producer.send(new ProducerRecord<>("clicks", 0, tomorrow, "key", "value"));
      if (Witness.bootIsAtLeast(4)) {
        assertThatThrownBy(result::get).hasCauseInstanceOf(InvalidTimestampException.class);
      } else {
        assertThat(result.get().timestamp()).isEqualTo(tomorrow);
      }
    }
  }
}
