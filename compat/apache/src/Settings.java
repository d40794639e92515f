package blumfeld.apache;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

/** The properties of a node: those of the test, with real ports, and with a way in for the views. */
final class Settings {
    /** The name of the views' listener, user and client. */
    static final String OBSERVER = "OBSERVER";
    static final String BUILDER = "principal.builder.class";

    final Map<String, Integer> ports = new HashMap<>();
    final List<LoginProxy.Route> routes = new ArrayList<>();
    int observerPort;
    String observerUser;

    private final Properties properties = new Properties();
    private final Properties builders;
    private final SharedServer shared;
    private final KafkaConfig config;
    private final List<String> listeners = new ArrayList<>();
    private final List<String> controllerListeners = new ArrayList<>();
    private final Map<String, String> protocols = new HashMap<>();

    Settings(SharedServer shared, List<String> scramUsers) throws IOException {
        this.shared = shared;
        config = shared.brokerConfig();
        config.originals().forEach((key, value) -> properties.put(key, text(value)));
        Fixtures.translate(properties);
        builders = (Properties) properties.clone();
        config.effectiveListenerSecurityProtocolMap().forEach((name, protocol) -> protocols.put(name.value(), protocol.name));
        Map<String, String> ownProtocols = Map.copyOf(protocols);
        for (Endpoint listener : CollectionConverters.asJava(config.listeners())) {
            add(listener);
        }
        if (isBroker()) {
            admitObserver();
        }
        properties.put("listeners", String.join(",", listeners));
        if (!protocols.equals(ownProtocols)) {
            properties.put("listener.security.protocol.map", protocols.entrySet().stream().map(e -> e.getKey() + ":" + e.getValue()).collect(Collectors.joining(",")));
        }
        advertise();
        nameVoters();
        if ("".equals(properties.get("group.share.persister.class.name"))) { // Kafka's stub stores nothing, so the test has not sized the topic
            properties.putIfAbsent("share.coordinator.state.topic.replication.factor", "1");
            properties.putIfAbsent("share.coordinator.state.topic.min.isr", "1");
        }
        if (!scramUsers.isEmpty()) {
            properties.put("blumfeld.bootstrap.users", String.join(" ", scramUsers));
        }
        if (isBroker() && !controllerListeners.isEmpty()) {
            properties.put("blumfeld.cluster.enable", "true"); // a test can add brokers to a single node, and talk to its controller
        }
    }

    boolean isBroker() {
        return properties.getProperty("process.roles").contains("broker");
    }

    /** Without `broker`, a node with both roles keeps only that of the controller. */
    Properties properties(boolean broker) {
        Properties result = (Properties) properties.clone();
        if (isBroker() && !broker) {
            result.put("process.roles", "controller");
            result.put("listeners", String.join(",", controllerListeners));
            result.remove("advertised.listeners");
        }
        return result;
    }

    private void add(Endpoint listener) throws IOException {
        String name = listener.listener();
        int port = listener.port() == 0 ? freePort(name) : listener.port();
        ports.put(name, port);
        boolean ofController = config.controllerListenerNames().contains(name);
        KafkaPrincipalBuilder builder = listener.securityProtocol() == SecurityProtocol.PLAINTEXT ? builder(name) : null;
        if (builder != null && ofController) {
            append("super.users", ";", KafkaPrincipal.ANONYMOUS.toString()); // only nodes come here without a login
        } else if (builder != null) {
            LoginProxy.Route route = new LoginProxy.Route(name, port, freePort(OBSERVER), builder);
            if (!route.principal().getPrincipalType().equals(KafkaPrincipal.USER_TYPE)) {
                throw new View.NeedsObject("a principal builder with another type than User");
            }
            routes.add(route);
            acceptAnyUser(name);
            port = route.nodePort();
        }
        listeners.add(address(name, listener.host(), port));
        if (ofController) {
            controllerListeners.add(address(name, listener.host(), port));
        }
    }

    /** Returns the test's own principal builder, or null. The node does not get it. */
    private KafkaPrincipalBuilder builder(String listener) {
        String name = builders.getProperty(prefix(listener) + BUILDER, builders.getProperty(BUILDER));
        if (name == null || name.endsWith(".DefaultKafkaPrincipalBuilder")) {
            return null;
        }
        properties.remove(BUILDER);
        properties.remove(prefix(listener) + BUILDER);
        try {
            return Utils.newInstance(name, KafkaPrincipalBuilder.class);
        } catch (ClassNotFoundException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** The views use a listener of the test if it is open to all. Otherwise they get their own. */
    private void admitObserver() throws IOException {
        boolean authorizes = !properties.getProperty("authorizer.class.name", "").isEmpty();
        for (Endpoint listener : CollectionConverters.asJava(config.dataPlaneListeners())) {
            if (!authorizes && routes.isEmpty() && listener.securityProtocol() == SecurityProtocol.PLAINTEXT) {
                observerPort = ports.get(listener.listener());
                return;
            }
        }
        observerPort = freePort(OBSERVER);
        observerUser = OBSERVER;
        ports.put(OBSERVER, observerPort);
        listeners.add(address(OBSERVER, "localhost", observerPort));
        acceptAnyUser(OBSERVER);
        append("super.users", ";", "User:" + OBSERVER);
        if (!routes.isEmpty()) { // a node would log in through the proxy a second time
            properties.remove("security.inter.broker.protocol");
            properties.put("inter.broker.listener.name", OBSERVER);
            properties.put("sasl.mechanism.inter.broker.protocol", "OAUTHBEARER");
        }
    }

    private void acceptAnyUser(String listener) {
        protocols.put(listener, "SASL_PLAINTEXT");
        properties.put(prefix(listener) + "sasl.enabled.mechanisms", "OAUTHBEARER");
        properties.put(prefix(listener) + "oauthbearer.connections.max.reauth.ms", "0"); // behind the proxy, a client knows of no session
        properties.put(prefix(listener) + "oauthbearer.sasl.jaas.config",
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"" + OBSERVER + "\";");
    }

    private void advertise() {
        if (!isBroker() || !properties.containsKey("advertised.listeners") && routes.isEmpty()) {
            return;
        }
        List<String> advertised = new ArrayList<>();
        for (Endpoint e : CollectionConverters.asJava(config.effectiveAdvertisedBrokerListeners())) {
            advertised.add(address(e.listener(), e.host(), e.port() == 0 ? ports.get(e.listener()) : e.port()));
        }
        if (observerUser != null) {
            advertised.add(address(OBSERVER, "localhost", observerPort));
        }
        properties.put("advertised.listeners", String.join(",", advertised));
    }

    /** The tests in Scala write the port 0 for the controller, and hand the real one to the brokers in a future. */
    private void nameVoters() {
        if (!properties.getProperty("controller.quorum.voters", "").endsWith(":0")) {
            return;
        }
        Map<Integer, InetSocketAddress> voters = controllerListeners.isEmpty() ? shared.controllerQuorumVotersFuture().join()
            : Map.of(config.nodeId(), new InetSocketAddress("localhost", controllerPort()));
        properties.put("controller.quorum.voters",
            voters.entrySet().stream().map(v -> v.getKey() + "@localhost:" + v.getValue().getPort()).collect(Collectors.joining(",")));
    }

    int controllerPort() {
        return ports.get(config.controllerListenerNames().get(0));
    }

    /** The test kit has already bound some ports, and told them to other nodes. Its factory hands them over. */
    private int freePort(String listener) throws IOException {
        try (var channel = shared.socketFactory().openServerSocket(listener, new InetSocketAddress("localhost", 0), 1, -1)) {
            return channel.socket().getLocalPort();
        }
    }

    private void append(String key, String separator, String value) {
        properties.merge(key, value, (old, added) -> old + separator + added);
    }

    private static String prefix(String listener) {
        return "listener.name." + listener.toLowerCase(Locale.ROOT) + ".";
    }

    private static String address(String listener, String host, int port) {
        return listener + "://" + Utils.formatAddress(host == null ? "" : host, port);
    }

    private static String text(Object value) {
        if (value instanceof Password password) {
            return password.value();
        } else if (value instanceof Class<?> type) {
            return type.getName();
        } else if (value instanceof Collection<?> list) {
            return list.stream().map(Settings::text).collect(Collectors.joining(","));
        }
        return value == null ? "" : value.toString();
    }
}
