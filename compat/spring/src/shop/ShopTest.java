package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import blumfeld.kafkatest.KafkaBroker;
import com.jayway.jsonpath.JsonPath;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.annotation.DirtiesContext;
import suite.Witness;

@SpringBootTest
@EmbeddedKafka(topics = {"orders", "payments", "totals"}, partitions = 1, adminTimeout = 60, bootstrapServersProperty = "spring.kafka.bootstrap-servers")
@DirtiesContext
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ShopTest {
  @Autowired KafkaTemplate<String, String> template;
  @Autowired EmbeddedKafkaBroker broker;
  @Autowired KafkaListenerEndpointRegistry listeners;
  @Autowired Shop.Till till;
  @Autowired Shop.Board board;

  @Test
  @Order(1)
  void orderIsPaidAndCounted() {
    Witness.check(broker.getBrokersAsString());
    template.send("orders", "apple");
    await().untilAsserted(() -> assertThat(board.totals).containsExactly("apple=1"));
  }

  @Test
  @Order(2)
  void failuresAreRetriedAndNotCounted() {
    template.send("orders", "pear");
    template.send("orders", "stone");
    await().untilAsserted(() -> assertThat(till.givenUp).containsExactly("stone"));
    await().until(() -> board.totals.contains("pear=1"));
    template.send("orders", "apple");
    await().until(() -> board.totals.contains("apple=2"));
    assertThat(board.totals).containsExactly("apple=1", "pear=1", "apple=2");
  }

  /** The doctor has patience with new consumers. When it names one that began after all of the shop's, it has judged those too. */
  @Test
  @Order(3)
  @Tag("blumfeld")
  void doctorHasNoAdvice() throws Exception {
    await().until(() -> listeners.getAllListenerContainers().stream().noneMatch(listener -> listener.getAssignedPartitions().isEmpty()));
    assertThat(listeners.getAllListenerContainers()).hasSize(EmbeddedKafkaBroker.class.isInterface() ? 6 : 8); // older versions use a topic per retry
    broker.addTopics("canary");
    String diagnosis;
    try (var canary = Witness.consumer(broker.getBrokersAsString())) {
      broker.consumeFromAnEmbeddedTopic(canary, "canary");
      diagnosis = await().pollInSameThread().until(() -> {
        canary.poll(Duration.ofSeconds(1));
        Process doctor = KafkaBroker.command("doctor", "--json", "-b", broker.getBrokersAsString()).redirectErrorStream(true).start();
        return new String(doctor.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      }, json -> json.contains("canary"));
    }
    assertThat(JsonPath.<List<String>>read(diagnosis, "$.advice[*].topic")).as(diagnosis).containsExactly("canary");
    for (String list : List.of("problems", "cluster", "unchecked")) assertThat(JsonPath.<List<Object>>read(diagnosis, list)).as(diagnosis).isEmpty();
  }
}
