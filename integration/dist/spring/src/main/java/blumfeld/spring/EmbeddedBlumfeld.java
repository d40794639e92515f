package blumfeld.spring;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TopicExistsException;
import org.springframework.kafka.test.core.BrokerAddress;
import org.springframework.util.Assert;

/**
 * Implements Spring's embedded broker classes on Blumfeld, with the same documented behavior and exception types. It cannot refer to
 * EmbeddedKafkaBroker, which is its subclass before Spring Kafka 3.1 and an interface afterwards. {@link StandInWriter} matches methods by name.
 */
public abstract class EmbeddedBlumfeld {
  private static final String LOOPBACK = "127.0.0.1";
  private static final String BROKER_NEEDED = "the embedded broker has not been started";
  private static final String ADDRESS_PROPERTY_NAME = "spring.embedded.kafka.brokers.property";
  private static final String NO_ZOOKEEPER = LOOPBACK + ":0"; // for placeholders in old configurations
  private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);

  private final boolean kraft;
  private final int partitions;
  private final Set<String> topics = ConcurrentHashMap.newKeySet();
  private final Map<String, String> properties = new HashMap<>();
  private final Map<String, String> published = new HashMap<>(); // system properties
  private int[] ports; // one for each broker
  private String addressProperty = Libraries.defaultAddressProperty();
  private int adminSeconds = 10;
  private volatile Cluster cluster;
  private boolean running;

  /** Replaces the EmbeddedKafkaKraftBroker constructor. The other constructors replace those of the ZooKeeper-based brokers. */
  protected EmbeddedBlumfeld(int count, int partitions, String... topics) {
    this(true, count, partitions, topics);
  }

  protected EmbeddedBlumfeld(int count) {
    this(count, false);
  }

  protected EmbeddedBlumfeld(int count, boolean controlledShutdown, String... topics) {
    this(count, controlledShutdown, 2, topics);
  }

  /** All brokers shut down together, so controlledShutdown has no effect. */
  protected EmbeddedBlumfeld(int count, boolean controlledShutdown, int partitions, String... topics) {
    this(false, count, partitions, topics);
  }

  private EmbeddedBlumfeld(boolean kraft, int count, int partitions, String[] topics) {
    Assert.isTrue(count > 0, "the number of brokers must be positive");
    this.kraft = kraft;
    this.partitions = partitions;
    this.ports = new int[count];
    if (topics != null) this.topics.addAll(Arrays.asList(topics));
  }

  public EmbeddedBlumfeld kafkaPorts(int... ports) {
    Assert.isTrue(ports.length == this.ports.length, "specify a port for each of the " + this.ports.length + " brokers, or 0 for any free port");
    this.ports = ports.clone();
    return this;
  }

  public EmbeddedBlumfeld brokerProperties(Map<String, String> properties) {
    Map<?, ?> unchecked = properties; // callers cast Properties to this type
    unchecked.forEach((key, value) -> this.properties.put(key.toString(), text(value)));
    return this;
  }

  public EmbeddedBlumfeld brokerProperty(String key, Object value) {
    properties.put(key, text(value));
    return this;
  }

  /** Kafka also takes lists and classes as values. */
  private static String text(Object value) {
    if (value instanceof Collection) return ((Collection<?>) value).stream().map(EmbeddedBlumfeld::text).collect(Collectors.joining(","));
    return value instanceof Class ? ((Class<?>) value).getName() : value.toString();
  }

  public EmbeddedBlumfeld brokerListProperty(String name) {
    addressProperty = name;
    return this;
  }

  public EmbeddedBlumfeld adminTimeout(int seconds) {
    adminSeconds = seconds;
    return this;
  }

  public void setAdminTimeout(int seconds) { adminSeconds = seconds; }

  // Spring Kafka 2 and 3 pass on these attributes of the annotation.
  public EmbeddedBlumfeld zkPort(int port) { return this; }
  public EmbeddedBlumfeld zkConnectionTimeout(int milliseconds) { return this; }
  public EmbeddedBlumfeld zkSessionTimeout(int milliseconds) { return this; }
  public void setZkPort(int port) {}
  public int getZkPort() { return 0; }
  public String getZookeeperConnectionString() { return NO_ZOOKEEPER; }

  /** Starts the brokers. Spring calls it again when it creates the bean, and a shared EmbeddedKafkaRule calls it after destroy. */
  public synchronized void afterPropertiesSet() {
    if (running) return;
    cluster = Cluster.start(() -> new Plan(kraft, ports, partitions, properties));
    running = true;
    // A restart keeps the ports, because cached test contexts still use them.
    if (!kraft) ports = cluster.addresses().stream().mapToInt(BrokerAddress::getPort).toArray();
    try {
      Map<String, Exception> results = create(withDefaults(topics));
      // A test lists the topics of its cluster file to use them with consumeFromEmbeddedTopics.
      if (properties.containsKey(Plan.INIT)) results.values().removeIf(e -> e != null && e.getCause() instanceof TopicExistsException);
      throwFirst(results);
    } catch (RuntimeException e) {
      destroy(); // nobody else gets the broker
      throw e;
    }
    publishAddress();
  }

  private void publishAddress() {
    String name = addressProperty != null ? addressProperty : System.getProperty(ADDRESS_PROPERTY_NAME);
    if (name != null) published.put(name, getBrokersAsString());
    published.put("spring.embedded.kafka.brokers", getBrokersAsString());
    published.forEach(System::setProperty);
    if (!kraft) System.setProperty("spring.embedded.zookeeper.connect", NO_ZOOKEEPER);
  }

  public synchronized void destroy() {
    if (!running) return;
    running = false;
    cluster.stop();
    // Only Spring's ZooKeeper-based brokers remove their address. It would override the configuration files of later tests.
    if (!kraft) published.forEach(System.getProperties()::remove);
    published.clear();
  }

  public BrokerAddress[] getBrokerAddresses() {
    // Spring's ZooKeeper-based brokers know fixed ports before the start, and configurations rely on it.
    if (cluster == null && !kraft) return Arrays.stream(ports).mapToObj(port -> new BrokerAddress(LOOPBACK, port)).toArray(BrokerAddress[]::new);
    Assert.notNull(cluster, BROKER_NEEDED);
    return cluster.addresses().toArray(BrokerAddress[]::new);
  }

  public BrokerAddress getBrokerAddress(int broker) { return getBrokerAddresses()[broker]; }

  public String getBrokersAsString() {
    return Arrays.stream(getBrokerAddresses()).map(BrokerAddress::toString).collect(Collectors.joining(","));
  }

  public Set<String> getTopics() { return new HashSet<>(topics); }
  public int getPartitionsPerTopic() { return partitions; }

  public <T> T doWithAdminFunction(Function<AdminClient, T> work) {
    AdminClient admin = AdminClient.create(Map.of("bootstrap.servers", getBrokersAsString()));
    try {
      return work.apply(admin);
    } finally {
      admin.close(Duration.ofSeconds(adminSeconds));
    }
  }

  public void doWithAdmin(java.util.function.Consumer<AdminClient> work) {
    doWithAdminFunction(admin -> {
      work.accept(admin);
      return null;
    });
  }

  public void addTopics(String... names) { throwFirst(addTopicsWithResults(names)); }
  public void addTopics(NewTopic... added) { throwFirst(addTopicsWithResults(added)); }

  public Map<String, Exception> addTopicsWithResults(String... names) {
    Assert.notNull(cluster, BROKER_NEEDED);
    topics.addAll(List.of(names));
    return create(withDefaults(new HashSet<>(List.of(names))));
  }

  public Map<String, Exception> addTopicsWithResults(NewTopic... added) {
    Assert.notNull(cluster, BROKER_NEEDED);
    for (NewTopic topic : added) {
      Assert.isTrue(topic.replicationFactor() <= ports.length, () -> "the replication factor exceeds the number of brokers: " + topic);
      Assert.isTrue(topics.add(topic.name()), () -> "topic already exists: " + topic);
    }
    return create(List.of(added));
  }

  private List<NewTopic> withDefaults(Set<String> names) {
    return names.stream().map(name -> new NewTopic(name, partitions, (short) ports.length)).collect(Collectors.toList());
  }

  /** Returns the exception of each topic, which is null after a success. */
  private Map<String, Exception> create(List<NewTopic> added) {
    Map<String, Exception> results = new HashMap<>();
    if (added.isEmpty()) return results;
    doWithAdmin(admin -> admin.createTopics(added).values().forEach((name, result) -> {
      try {
        result.get(adminSeconds, TimeUnit.SECONDS);
        results.put(name, null);
      } catch (ExecutionException | TimeoutException | InterruptedException e) {
        if (e instanceof InterruptedException) Thread.currentThread().interrupt();
        results.put(name, e);
      }
    }));
    return results;
  }

  private static void throwFirst(Map<String, Exception> results) {
    results.values().stream().filter(Objects::nonNull).findFirst().ifPresent(e -> { throw new KafkaException(e); });
  }

  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) { consumeFromAllEmbeddedTopics(consumer, false); }
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String name) { consumeFromEmbeddedTopics(consumer, false, name); }
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) { consumeFromEmbeddedTopics(consumer, false, names); }

  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
  }

  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String name) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, name);
  }

  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
    List<String> unknown = Arrays.stream(names).filter(name -> !topics.contains(name)).collect(Collectors.toList());
    Assert.state(unknown.isEmpty(), () -> "topic(s):'" + unknown + "' are not in embedded topic list");
    CompletableFuture<Collection<TopicPartition>> assignment = new CompletableFuture<>();
    consumer.subscribe(List.of(names), new ConsumerRebalanceListener() {
      @Override public void onPartitionsAssigned(Collection<TopicPartition> assigned) { assignment.complete(assigned); }
      @Override public void onPartitionsRevoked(Collection<TopicPartition> revoked) {}
    });
    for (long began = System.nanoTime(); !assignment.isDone(); consumer.poll(Duration.ofMillis(20))) {
      Assert.state(System.nanoTime() - began < ASSIGNMENT_TIMEOUT.toNanos(), "the consumer was not assigned any partitions of the embedded topics");
    }
    if (seekToEnd) {
      consumer.seekToEnd(assignment.join());
      assignment.join().forEach(consumer::position); // a seek is lazy, and would skip what the test writes next
    } else {
      consumer.seekToBeginning(assignment.join());
    }
  }
}
