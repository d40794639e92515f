package blumfeld.apache;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.metadata.properties.MetaProperties;
import org.apache.kafka.metadata.properties.PropertiesUtils;

/**
 * One process of Blumfeld, in the place of a broker, a controller, or both. A test can stop only the broker of a node with both roles.
 * The process then starts again as a controller.
 */
final class Node {
    private static final long PATIENCE_S = 60;
    private static final Pattern FORMATTED = Pattern.compile("meta\\.properties|__cluster_metadata-0|(bootstrap|0+-0+)\\.checkpoint");

    final DynamicConfig dynamicConfig = new DynamicConfig(this);
    private final SharedServer shared;
    private final List<String> scramUsers;
    private final List<LoginProxy> proxies = new ArrayList<>();
    private volatile Settings settings;
    private volatile Process process;
    private volatile boolean asBroker;
    private volatile String lastLine;
    private volatile boolean controllerWanted;
    private boolean brokerStopped;
    private Thread logger;

    Node(SharedServer shared, List<String> scramUsers) {
        this.shared = shared;
        this.scramUsers = scramUsers;
    }

    KafkaConfig config() {
        return shared.brokerConfig();
    }

    int id() {
        return config().nodeId();
    }

    String clusterId() {
        return shared.clusterId();
    }

    boolean hasStarted() {
        return process != null;
    }

    boolean runs() {
        return process != null && process.isAlive();
    }

    boolean servesClients() {
        return runs() && asBroker;
    }

    boolean controls() {
        return runs() && controllerWanted;
    }

    Settings settings() {
        if (settings == null) {
            throw new KafkaException("Node " + id() + " has not started.");
        }
        return settings;
    }

    <T extends ApiMessage> T ask(ApiMessage request) {
        return Wire.ask(settings().observerPort, settings.observerUser, request);
    }

    synchronized void startController() throws IOException, InterruptedException {
        controllerWanted = true;
        if (!runs()) {
            start(!brokerStopped);
        }
    }

    void startBroker() throws IOException, InterruptedException {
        synchronized (this) {
            brokerStopped = false;
            if (!servesClients()) {
                stop();
                start(true);
            }
        }
        await(() -> lists(this));
    }

    void stopBroker() throws IOException, InterruptedException {
        synchronized (this) {
            brokerStopped = true;
            if (!asBroker) {
                return;
            }
            stop();
            if (!controllerWanted) {
                return;
            }
            start(false);
        }
        await(() -> Servers.brokers(this).stream().noneMatch(other -> other.lists(this))); // Kafka's controller would have fenced it meanwhile
    }

    private boolean lists(Node broker) {
        return this.<MetadataResponseData>ask(new MetadataRequestData().setTopics(List.of())).brokers().find(broker.id()) != null;
    }

    synchronized void stopController() throws IOException, InterruptedException {
        controllerWanted = false;
        stop();
    }

    /** Waits until the condition holds. A node that does not listen yet makes it false. */
    void await(BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_S);
        for (long pause = 5; ; pause = Math.min(2 * pause, 50)) {
            try {
                if (condition.getAsBoolean()) {
                    return;
                }
            } catch (UncheckedIOException e) {
                // not yet
            }
            Thread.sleep(pause);
            synchronized (this) {
                if (!runs()) {
                    logger.join();
                    throw new KafkaException("Node " + id() + " has ended: " + lastLine);
                }
            }
            if (System.nanoTime() - deadline > 0) {
                throw new KafkaException("Node " + id() + " is not ready: " + lastLine);
            }
        }
    }

    private void start(boolean broker) throws IOException {
        if (settings == null) {
            settings = new Settings(shared, scramUsers);
        }
        for (String dir : Stream.concat(config().logDirs().stream(), Stream.of(config().metadataLogDir())).toList()) {
            unformat(Path.of(dir));
        }
        Path file = Files.createTempFile("node-" + id() + "-", ".properties");
        try (var out = Files.newOutputStream(file)) {
            settings.properties(broker).store(out, null);
        }
        ProcessBuilder command = new ProcessBuilder(System.getProperty("blumfeld.binary"), file.toString(), "--cluster-id=" + clusterId())
            .redirectErrorStream(true);
        if (config().remoteLogManagerConfig().isRemoteStorageSystemEnabled()) { // a folder takes the place of the test's plug-in
            command.command().add("--tier=" + Files.createDirectories(file.resolveSibling("tier-" + clusterId())).toUri());
        }
        command.environment().put("KAFKA_OPTS", Stream.of("java.security.auth.login.config", "java.security.krb5.conf")
            .filter(name -> System.getProperty(name) != null).map(name -> "-D" + name + "=" + System.getProperty(name)).collect(Collectors.joining(" ")));
        asBroker = broker && settings.isBroker();
        for (LoginProxy.Route route : asBroker ? settings.routes : List.<LoginProxy.Route>of()) {
            proxies.add(new LoginProxy(route));
        }
        process = command.start();
        BufferedReader lines = process.inputReader();
        logger = thread(() -> lines.lines().forEach(line -> {
            lastLine = line;
            if (line.startsWith("panic: ") || line.startsWith("fatal error: ")) {
                Servers.CRASH.set(line);
            }
            Worker.LOG.println("node " + id() + ": " + line);
        }));
    }

    /**
     * Blumfeld begins with empty directories. So this removes what Kafka's formatter has written, unless a node has run there.
     * A node that is only a controller takes its directory id from meta.properties.
     */
    private void unformat(Path dir) throws IOException {
        if (!Files.isDirectory(dir)) {
            return;
        }
        try (Stream<Path> all = Files.walk(dir)) {
            List<Path> files = all.skip(1).sorted(Comparator.reverseOrder()).toList();
            if (files.stream().allMatch(file -> FORMATTED.matcher(file.getFileName().toString()).matches())) {
                for (Path file : files) {
                    Files.delete(file);
                }
                MetaProperties own = shared.metaPropsEnsemble().logDirProps().get(dir.toString());
                if (!settings.isBroker() && own != null) {
                    PropertiesUtils.writePropertiesFile(own.toProperties(), dir.resolve("meta.properties").toString(), false);
                }
            }
        }
    }

    private void stop() throws IOException, InterruptedException {
        asBroker = false;
        if (process != null) {
            process.toHandle().destroy(); // Process.destroy would close the output before the last lines
            boolean ended = process.waitFor(PATIENCE_S, TimeUnit.SECONDS);
            process.toHandle().destroyForcibly();
            logger.join();
            for (LoginProxy proxy : proxies) {
                proxy.close();
            }
            proxies.clear();
            if (!ended) {
                throw new AssertionError("Node " + id() + " did not stop: " + lastLine);
            }
        }
    }

    static Thread thread(Runnable work) {
        Thread thread = new Thread(work, "blumfeld");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }
}
