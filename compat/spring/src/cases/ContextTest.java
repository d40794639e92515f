package cases;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import suite.Witness;

/** The attributes of the annotation, with placeholders of Spring's test context. */
@SpringJUnitConfig
@TestPropertySource(properties = {"topic=prices", "largest=3000", "hours=7"})
@EmbeddedKafka(topics = "${topic}", partitions = 3, controlledShutdown = true, adminTimeout = 60, bootstrapServersProperty = "own.brokers",
    brokerProperties = {"log.retention.hours=${hours}", "offsets.topic.num.partitions=1"}, brokerPropertiesLocation = "classpath:broker.properties")
@DirtiesContext
class ContextTest {
  @Configuration
  static class Empty {}

  @Autowired EmbeddedKafkaBroker broker;
  @Value("${own.brokers}") String own;
  @Value("${spring.embedded.kafka.brokers:}") String usual;

  @Test
  void attributes() throws Exception {
    Witness.check(own);
    assertThat(broker.getBrokersAsString()).isEqualTo(own);
    if (Witness.bootIsAtLeast(3)) assertThat(usual).isEqualTo(own); // Spring Kafka 2 sets only one property
    assertThat(Witness.replicas(own, "prices")).containsExactly(1, 1, 1);
    assertThat(Witness.property(own, "num.partitions")).isEqualTo("3");
    assertThat(Witness.property(own, "message.max.bytes")).isEqualTo("3000");
    assertThat(Witness.property(own, "log.retention.hours")).isEqualTo("7");
  }
}
