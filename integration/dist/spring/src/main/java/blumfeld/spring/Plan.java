package blumfeld.spring;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.springframework.kafka.test.core.BrokerAddress;
import org.springframework.util.ResourceUtils;

/** Turns what a test asks of the embedded Kafka into the properties and the address of each node. */
final class Plan {
  /** Kafka's test kit overrides these too. Each node has a temporary directory, and its id is its index. */
  private static final Set<String> OURS = Set.of("log.dir", "log.dirs", "metadata.log.dir", "node.id", "broker.id", "process.roles",
      "controller.quorum.voters", "controller.quorum.bootstrap.servers", "port");
  /** Names the cluster file among the broker properties, because the annotation has no other place for it. */
  static final String INIT = "blumfeld.init";
  private static final String KIT_LISTENER = "EXTERNAL"; // that of Kafka's test kit, which ignores the port in `listeners`
  private static final Set<String> PROTOCOLS = Set.of("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL");

  final List<Map<String, String>> nodes = new ArrayList<>();
  final List<String> flags = new ArrayList<>(List.of("--temporary")); // of each node
  final List<BrokerAddress> addresses = new ArrayList<>();
  final List<String> warnings = new ArrayList<>();

  private final boolean kraft;
  private final boolean beforeKafka4 = Libraries.kafkaIsBefore4();
  private final int[] ports;
  private final Map<String, String> given;
  private final List<String> controllerNames;
  private final List<Listener> listeners; // for clients
  private final Listener main; // the test gets its address
  private final List<ServerSocket> held = new ArrayList<>(); // so that no two listeners get the same free port

  private static final class Listener {
    private static final Pattern FORM = Pattern.compile("([^:]+)://(.*):(\\d{1,5})");

    final String name;
    final String host;
    final int port;

    Listener(String name, String host, int port) {
      this.name = name;
      this.host = host;
      this.port = port;
    }

    static Listener parse(String text) {
      Matcher parts = FORM.matcher(text);
      if (!parts.matches()) throw new IllegalArgumentException("invalid listener " + text + ": expected NAME://HOST:PORT");
      return new Listener(parts.group(1).toUpperCase(Locale.ROOT), parts.group(2), Integer.parseInt(parts.group(3)));
    }

    Listener at(int port) { return new Listener(name, host, port); }

    @Override public String toString() { return name + "://" + host + ":" + port; }
  }

  Plan(boolean kraft, int[] ports, int partitions, Map<String, String> given) {
    this.kraft = kraft;
    this.ports = ports;
    this.given = given;
    if (given.containsKey(INIT)) flags.add("--init=" + locate(given.get(INIT).trim()));
    controllerNames = split(given.getOrDefault("controller.listener.names", "CONTROLLER").toUpperCase(Locale.ROOT));
    Listener usual = kraft ? new Listener(KIT_LISTENER, "localhost", 0) : new Listener("PLAINTEXT", "localhost", 0);
    listeners = forClients(given.getOrDefault("listeners", usual.toString()));
    if (listeners.isEmpty() || controllerNames.isEmpty()) throw new IllegalArgumentException("the broker requires a client listener and a controller listener name");
    main = listeners.stream().filter(listener -> listener.name.equals(usual.name)).findFirst().orElse(listeners.get(0));
    try {
      Map<String, String> shared = shared(partitions);
      List<String> voters = new ArrayList<>();
      for (int id = 0; id < ports.length; id++) nodes.add(node(id, shared, voters));
      if (!voters.isEmpty()) nodes.forEach(node -> node.put("controller.quorum.voters", String.join(",", voters)));
    } finally {
      release();
    }
  }

  /** Returns the path of a file that is given as a path, or as a classpath: or file: URL. */
  private static String locate(String location) {
    try {
      return ResourceUtils.getFile(location).getPath();
    } catch (FileNotFoundException e) {
      throw new IllegalArgumentException(INIT + ": " + e.getMessage(), e);
    }
  }

  private Map<String, String> shared(int partitions) {
    Map<String, String> p = new HashMap<>(given);
    p.keySet().removeIf(key -> OURS.contains(key) || key.equals(INIT) || key.startsWith("zookeeper."));
    int count = ports.length;
    if (beforeKafka4) p.putIfAbsent("blumfeld.kafka.defaults", "3");
    p.putIfAbsent("num.partitions", "" + partitions);
    p.putIfAbsent("offsets.topic.replication.factor", kraft ? "" + count : "1");
    if (!kraft) p.putIfAbsent("default.replication.factor", "" + count);
    p.putIfAbsent("transaction.state.log.replication.factor", "" + Math.min(count, 3));
    p.putIfAbsent("share.coordinator.state.topic.replication.factor", "" + Math.min(count, 3));
    if (count > 1) {
      p.putIfAbsent("controlled.shutdown.enable", "false"); // no broker stays to take the partitions
      p.putIfAbsent("broker.session.timeout.ms", "9000"); // Kafka's; machines for tests are often overloaded
    }
    if (!p.containsKey("security.inter.broker.protocol")) p.putIfAbsent("inter.broker.listener.name", main.name);
    Map<String, String> protocols = new LinkedHashMap<>(); // whole entries, by listener
    for (String name : PROTOCOLS) protocols.put(name, name + ":" + name);
    for (String name : controllerNames) protocols.putIfAbsent(name, name + ":PLAINTEXT");
    protocols.put(KIT_LISTENER, KIT_LISTENER + ":PLAINTEXT");
    for (String entry : split(p.getOrDefault("listener.security.protocol.map", ""))) protocols.put(entry.split(":", 2)[0].trim().toUpperCase(Locale.ROOT), entry);
    p.put("listener.security.protocol.map", String.join(",", protocols.values()));
    return p;
  }

  private Map<String, String> node(int id, Map<String, String> shared, List<String> voters) {
    Map<String, String> p = new HashMap<>(shared);
    p.put("node.id", "" + id);
    List<Listener> own = new ArrayList<>();
    List<Listener> advertised = new ArrayList<>(forClients(given.getOrDefault("advertised.listeners", "")));
    for (Listener listener : listeners) {
      int port = listener == main ? mainPort(id) : id == 0 && listener.port != 0 ? fixedPort(listener) : hold(0);
      own.add(listener.at(port));
      advertised.replaceAll(a -> a.name.equals(listener.name) && (a.port == 0 || a.port == listener.port) ? a.at(port) : a);
      if (listener == main) addresses.add(new BrokerAddress(host(), port));
    }
    if (ports.length > 1) {
      for (String name : controllerNames) own.add(new Listener(name, "localhost", hold(0)));
      voters.add(id + "@localhost:" + own.get(listeners.size()).port);
    }
    p.put("listeners", join(own));
    p.compute("advertised.listeners", (key, old) -> advertised.isEmpty() ? null : join(advertised));
    return p;
  }

  private String host() {
    if (!Set.of("", "0.0.0.0", "[::]", "localhost").contains(main.host)) return main.host;
    return kraft ? "localhost" : "127.0.0.1"; // as Spring spells it
  }

  /** Where Kafka would ignore a port, a test can pass although the port is taken. Then it must pass here too. */
  private int mainPort(int id) {
    if (id == 0 && main.port != 0) return fixedPort(main);
    if (ports[id] != 0) return kraft ? ifFree(ports[id]) : ports[id];
    String port = given.getOrDefault("port", "").trim();
    return id == 0 && port.matches("\\d{1,5}") ? ifFree(Integer.parseInt(port)) : hold(0);
  }

  /** Most versions of Kafka 3's KRaft test kit overwrite all of `listeners`. */
  private int fixedPort(Listener listener) {
    boolean ignoredByKafka = kraft && (beforeKafka4 || listener.name.equals(KIT_LISTENER));
    return ignoredByKafka ? ifFree(listener.port) : listener.port;
  }

  private int ifFree(int port) {
    try {
      return hold(port);
    } catch (UncheckedIOException e) {
      int other = hold(0);
      warnings.add("Blumfeld is listening on port " + other + " because port " + port + " is unavailable: " + e.getCause().getMessage());
      return other;
    }
  }

  private int hold(int port) {
    try {
      ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
      held.add(socket);
      return socket.getLocalPort();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void release() {
    try {
      for (ServerSocket socket : held) socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private List<Listener> forClients(String list) {
    return split(list).stream().map(Listener::parse).filter(listener -> !controllerNames.contains(listener.name)).collect(Collectors.toList());
  }

  private static List<String> split(String list) {
    return Arrays.stream(list.split(",")).map(String::trim).filter(entry -> !entry.isEmpty()).collect(Collectors.toList());
  }

  private static String join(List<Listener> list) {
    return list.stream().map(Listener::toString).collect(Collectors.joining(","));
  }
}
