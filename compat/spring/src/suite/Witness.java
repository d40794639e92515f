package suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.boot.SpringBootVersion;

/** Asks a broker, without Spring. */
public final class Witness {
  static final boolean KAFKA = Boolean.getBoolean("expect.kafka");

  private Witness() {}

  /** Checks who serves: Kafka has threads in this JVM, and only Blumfeld answers HTTP on its port for clients. */
  public static void check(String addresses) {
    assertThat(Thread.getAllStackTraces().keySet().stream().anyMatch(thread -> thread.getName().contains("kafka-request-handler")))
        .as("Kafka runs in this JVM").isEqualTo(KAFKA);
    if (KAFKA) return;
    for (String address : addresses.split(",")) {
      try (InputStream page = URI.create("http://" + address + "/metrics").toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
        assertThat(new String(page.readAllBytes())).contains("blumfeld_");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  public static boolean bootIsAtLeast(int major) {
    return Integer.parseInt(SpringBootVersion.getVersion().split("\\.")[0]) >= major;
  }

  public static Admin admin(String addresses) {
    return Admin.create(Map.of("bootstrap.servers", addresses));
  }

  public static KafkaConsumer<String, String> consumer(String addresses) {
    return new KafkaConsumer<>(Map.of("bootstrap.servers", addresses, "group.id", UUID.randomUUID().toString()), new StringDeserializer(), new StringDeserializer());
  }

  public static void write(String addresses, String topic, String value) throws Exception {
    try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", addresses), new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(topic, value)).get();
    }
  }

  /** Returns the number of replicas of each partition. */
  public static List<Integer> replicas(String addresses, String topic) throws Exception {
    try (var consumer = consumer(addresses)) {
      return await().pollInSameThread().until(() -> consumer.listTopics().get(topic), partitions -> partitions != null)
          .stream().map(partition -> partition.replicas().length).collect(Collectors.toList());
    }
  }

  public static String property(String addresses, String key) throws Exception {
    ConfigResource first = new ConfigResource(ConfigResource.Type.BROKER, "0");
    try (Admin admin = admin(addresses)) {
      return admin.describeConfigs(List.of(first)).all().get().get(first).get(key).value();
    }
  }

  public static ServerSocket takePort() throws IOException {
    return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  }

  public static int freePort() throws IOException {
    try (ServerSocket socket = takePort()) {
      return socket.getLocalPort();
    }
  }
}
