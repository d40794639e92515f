package cases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.EmbeddedKafkaBrokerFactory;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import suite.Witness;

/** What projects write into the annotation. No version of the embedded Kafka takes all of it. The annotations are made here, to get free ports. */
@Tag("blumfeld")
class PropertiesTest {
  private final List<EmbeddedKafkaBroker> brokers = new ArrayList<>();

  private String start(Map<String, Object> attributes) {
    brokers.add(EmbeddedKafkaBrokerFactory.create(AnnotationUtils.synthesizeAnnotation(attributes, EmbeddedKafka.class, null)));
    return brokers.get(brokers.size() - 1).getBrokersAsString();
  }

  private String start(String... properties) {
    return start(Map.of("brokerProperties", properties));
  }

  private EmbeddedKafkaKraftBroker kraft(int count) {
    EmbeddedKafkaKraftBroker broker = new EmbeddedKafkaKraftBroker(count, 1, "orders");
    broker.setAdminTimeout(60);
    brokers.add(broker);
    return broker;
  }

  @AfterEach
  void nothingIsLeft() throws Exception {
    brokers.forEach(EmbeddedKafkaBroker::destroy);
    assertThat(ProcessHandle.current().children().flatMap(child -> child.info().commandLine().stream())).noneMatch(line -> line.contains("--temporary"));
    try (var files = Files.list(Path.of(System.getProperty("java.io.tmpdir")))) {
      assertThat(files).noneMatch(file -> file.getFileName().toString().startsWith("blumfeld-") && !(Files.isRegularFile(file) && Files.isExecutable(file)));
    }
  }

  @Test
  void fixedPort() throws Exception {
    int port = Witness.freePort();
    for (String[] properties : new String[][] {
        {"listeners=PLAINTEXT://localhost:" + port, "port=" + port},
        {"port=" + port},
        {"listeners=PLAINTEXT://127.0.0.1:" + port, "advertised.listeners=PLAINTEXT://localhost:" + port, "broker.id=7", "zookeeper.connect=localhost:0"},
        {"listeners=EXTERNAL://localhost:" + port + ",CONTROLLER://localhost:0", "listener.security.protocol.map=EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.listener.names=CONTROLLER", "inter.broker.listener.name=EXTERNAL", "controller.quorum.voters=0@localhost:0"},
    }) {
      assertThat(start(properties)).endsWith(":" + port);
      Witness.check("localhost:" + port);
      Witness.write("localhost:" + port, "orders", "apple");
      brokers.remove(0).destroy();
    }
  }

  @Test
  void ports() throws Exception {
    int[] ports;
    try (ServerSocket a = Witness.takePort(); ServerSocket b = Witness.takePort()) {
      ports = new int[] {a.getLocalPort(), b.getLocalPort()};
    }
    String addresses = start(Map.of("count", 2, "ports", ports, "topics", new String[] {"orders"}, "adminTimeout", 60));
    assertThat(addresses).matches(".*:" + ports[0] + ",.*:" + ports[1]);
    assertThat(Witness.replicas(addresses, "orders")).containsExactly(2, 2);
  }

  @Test
  void takenPort() throws Exception {
    try (ServerSocket taken = Witness.takePort()) {
      int port = taken.getLocalPort();
      assertThatThrownBy(() -> start("listeners=PLAINTEXT://localhost:" + port)).hasMessageContainingAll("Blumfeld did not start", "another process uses", ":" + port)
          .hasMessageContaining("@DirtiesContext").hasMessageNotContaining("--");
      EmbeddedKafkaKraftBroker broker = kraft(1).kafkaPorts(port); // Kafka would ignore it
      broker.afterPropertiesSet();
      assertThat(broker.getBrokersAsString()).doesNotEndWith(":" + port);
      Witness.check(broker.getBrokersAsString());
    }
  }

  /** Two cached contexts can have the same fixed listener, because the KRaft test kit of Kafka 3 ignores it. */
  @Test
  void takenListenerInKraftMode() throws Exception {
    try (ServerSocket taken = Witness.takePort()) {
      EmbeddedKafkaBroker broker = kraft(1).brokerProperty("listeners", "PLAINTEXT://localhost:" + taken.getLocalPort());
      if (Witness.bootIsAtLeast(4)) {
        assertThatThrownBy(broker::afterPropertiesSet).hasMessageContaining("another process uses");
        return;
      }
      broker.afterPropertiesSet();
      Witness.check(broker.getBrokersAsString());
    }
  }

  @Test
  void directoriesAndUnknownKeys(@TempDir Path folder) throws Exception {
    String address = start("log.dir=" + folder, "log.dirs=" + folder, "group.id=test", "auto.create.topics.enabled=false", "delete.topic.enable=true",
        "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "offsets.topic.replication.factor=1");
    Witness.write(address, "orders", "apple");
    assertThat(folder).isEmptyDirectory();
  }

  @Test
  void logins(@TempDir Path folder) throws Exception {
    String module = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"shop\" password=\"a b\"";
    Path file = Files.writeString(folder.resolve("the logins.conf"), "KafkaServer { " + module + " user_shop=\"a b\"; };");
    for (boolean inFile : List.of(false, true)) {
      int port = Witness.freePort();
      if (inFile) System.setProperty("java.security.auth.login.config", file.toString());
      try {
        Witness.check(start("listeners=PLAINTEXT://localhost:0,SASL_PLAINTEXT://localhost:" + port, "sasl.enabled.mechanisms=PLAIN",
            inFile ? "" : "listener.name.sasl_plaintext.plain.sasl.jaas.config=" + module + " user_shop=\"a b\";"));
      } finally {
        System.clearProperty("java.security.auth.login.config");
      }
      try (Admin admin = Admin.create(Map.of("bootstrap.servers", "localhost:" + port, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN",
          "sasl.jaas.config", module + ";"))) {
        assertThat(admin.describeCluster().nodes().get()).singleElement().matches(node -> node.port() == port);
      }
    }
  }

  @Test
  void refusals() {
    assertThatThrownBy(() -> start("num.partitions=many")).hasMessageContainingAll("Blumfeld did not start", "num.partitions");
    assertThatThrownBy(() -> start("listeners=SASL_PLAINTEXT://localhost:0"))
        .hasMessageContaining("the system property java.security.auth.login.config").hasMessageNotContaining("KAFKA_OPTS");
    assertThatThrownBy(() -> start("listeners=localhost")).hasMessageContaining("NAME://HOST:PORT");
    assertThatThrownBy(() -> start(Map.of("topics", new String[] {"no spaces"}, "adminTimeout", 60))).hasMessageContaining("InvalidTopicException");
    assertThatThrownBy(() -> start(Map.of("count", 2, "brokerProperties", new String[] {"num.partitions=many"}))).hasMessageContaining("num.partitions");
    assertThatThrownBy(() -> kraft(1).getCluster()).isInstanceOf(UnsupportedOperationException.class).hasMessageContainingAll("getCluster()", "blumfeld.spring.enabled");
  }

  @Test
  void constructor() throws Exception {
    EmbeddedKafkaKraftBroker broker = kraft(1);
    broker.brokerProperty("default.replication.factor", (short) 1);
    broker.brokerProperty("log.cleanup.policy", List.of("compact", "delete")).afterPropertiesSet();
    Witness.check(broker.getBrokersAsString());
    assertThat(Witness.property(broker.getBrokersAsString(), "log.cleanup.policy")).isEqualTo("compact,delete");
    var topics = broker.doWithAdminFunction(admin -> admin.listTopics().names().toCompletionStage().toCompletableFuture().join());
    assertThat(topics).containsExactly("orders");
  }
}
