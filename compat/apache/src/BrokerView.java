package blumfeld.apache;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.metadata.BrokerState;

/** The view of a BrokerServer, and of its small parts. */
final class BrokerView extends NodeView {
    BrokerView(Node node) {
        super(node);
    }

    public void startup() throws IOException, InterruptedException {
        node.startBroker();
        Features.applyOnce(node);
        Fixtures.grant(this);
        MetricsView.register(node);
        catchUp();
    }

    public void shutdown() throws IOException, InterruptedException {
        node.stopBroker();
        MetricsView.unregister(node);
    }

    public void shutdown(Duration timeout) throws IOException, InterruptedException {
        shutdown();
    }

    public void awaitShutdown() throws InterruptedException {
        while (node.servesClients()) {
            Thread.sleep(10);
        }
    }

    public boolean isShutdown() {
        return !node.servesClients();
    }

    public BrokerState brokerState() {
        return node.servesClients() ? BrokerState.RUNNING : node.hasStarted() ? BrokerState.SHUTTING_DOWN : BrokerState.NOT_RUNNING; // as in Kafka
    }

    public Metrics metrics() {
        return MetricsView.ofLogins(node);
    }

    public View logManager() {
        return new LogsView(node);
    }

    public View replicaManager() {
        return new LogsView(node);
    }

    public View lifecycleManager() {
        return new View() {
            /** The start has waited for it. */
            public CompletableFuture<Void> initialUnfenceFuture() {
                return CompletableFuture.completedFuture(null);
            }
        };
    }

    public View dataPlaneRequestProcessor() {
        return this;
    }

    public int brokerId() {
        return node.id();
    }

    public boolean isConsumerGroupProtocolEnabled() {
        return Features.level(Features.versions(node), "group.version") > 0
            && node.config().getList("group.coordinator.rebalance.protocols").contains("consumer");
    }

    public View groupCoordinator() {
        return this;
    }

    public View groupConfigManager() {
        return this;
    }

    /** Tests create the offsets topic themselves, with these settings. */
    public Object groupMetadataTopicConfigs() {
        Properties configs = new Properties();
        configs.putAll(Map.of("cleanup.policy", "compact", "compression.type", "producer",
            "segment.bytes", node.config().getInt("offsets.topic.segment.bytes").toString()));
        return configs;
    }

    public Optional<GroupConfig> groupConfig(String group) {
        Map<String, String> own = new HashMap<>(new MetadataView(this).configs(ConfigResource.Type.GROUP, group, true));
        return own.isEmpty() ? Optional.empty() : Optional.of(new GroupConfig(own));
    }
}
