package blumfeld.apache;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.EndpointType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeClusterRequestData;
import org.apache.kafka.common.message.DescribeClusterResponseData;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsResponseData;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.metadata.RegisterBrokerRecord;
import org.apache.kafka.common.metadata.RegisterControllerRecord;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.server.common.MetadataVersion;

/** The view of a MetadataCache: Metadata and DescribeConfigs. */
final class MetadataView implements View {
    private final NodeView owner;

    MetadataView(NodeView owner) {
        this.owner = owner;
    }

    private MetadataResponseData all() {
        return owner.broker().ask(new MetadataRequestData().setTopics(null).setAllowAutoTopicCreation(false));
    }

    private Optional<MetadataResponseTopic> topic(String name) {
        return Optional.ofNullable(all().topics().find(name));
    }

    Optional<MetadataResponsePartition> partition(String topic, int index) {
        return topic(topic).flatMap(t -> t.partitions().stream().filter(p -> p.partitionIndex() == index).findAny());
    }

    /** With `dynamic`, only what was set for this resource. */
    Map<String, String> configs(ConfigResource.Type type, String name, boolean dynamic) {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(type.id()).setResourceName(name).setConfigurationKeys(null);
        DescribeConfigsResponseData response = owner.broker().ask(new DescribeConfigsRequestData().setResources(List.of(resource)));
        Map<String, String> configs = new HashMap<>();
        for (var c : response.results().get(0).configs()) {
            ConfigSource source = ConfigSource.forId(c.configSource());
            if (c.value() != null && (!dynamic || source == ConfigSource.TOPIC_CONFIG || source == ConfigSource.GROUP_CONFIG)) {
                configs.put(c.name(), c.value());
            }
        }
        return configs;
    }

    public Properties topicConfig(String topic) {
        Properties own = new Properties();
        own.putAll(configs(ConfigResource.Type.TOPIC, topic, true));
        return own;
    }

    public boolean contains(Object name) {
        return name instanceof TopicPartition tp ? partition(tp.topic(), tp.partition()).isPresent() : topic((String) name).isPresent();
    }

    public Optional<Integer> numPartitions(String topic) {
        return topic(topic).map(t -> t.partitions().size());
    }

    public Uuid getTopicId(String topic) {
        return topic(topic).map(MetadataResponseTopic::topicId).orElse(Uuid.ZERO_UUID);
    }

    public Map<String, Uuid> topicNamesToIds() {
        return all().topics().stream().collect(Collectors.toMap(MetadataResponseTopic::name, MetadataResponseTopic::topicId));
    }

    /** No response has the partition's epoch. */
    public Optional<LeaderAndIsr> getLeaderAndIsr(String topic, int index) {
        return partition(topic, index).map(p -> new LeaderAndIsr(p.leaderId(), p.leaderEpoch(), p.isrNodes(), LeaderRecoveryState.RECOVERED, -1));
    }

    /** The image has only the registrations of the nodes, and metadata.version. */
    public MetadataImage currentImage() {
        DescribeClusterResponseData cluster = owner.broker().ask(new DescribeClusterRequestData().setIncludeFencedBrokers(true));
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        cluster.brokers().forEach(b -> delta.replay(new RegisterBrokerRecord().setBrokerId(b.brokerId()).setFenced(b.isFenced())));
        short level = Features.level(Features.versions(owner.broker()), MetadataVersion.FEATURE_NAME);
        delta.replay(new FeatureLevelRecord().setName(MetadataVersion.FEATURE_NAME).setFeatureLevel(level));
        for (Node controller : Servers.controllers(owner.node).stream().limit(1).toList()) {
            var request = new DescribeClusterRequestData().setEndpointType(EndpointType.CONTROLLER.id());
            Wire.<DescribeClusterResponseData>ask(controller.settings().controllerPort(), null, request).brokers()
                .forEach(c -> delta.replay(new RegisterControllerRecord().setControllerId(c.brokerId())));
        }
        return delta.apply(MetadataProvenance.EMPTY);
    }

    public boolean hasAliveBroker(int id) {
        return all().brokers().find(id) != null;
    }

    public Optional<org.apache.kafka.common.Node> getAliveBrokerNode(int id, ListenerName listener) {
        return getAliveBrokerNodes(listener).stream().filter(n -> n.id() == id).findAny();
    }

    /** The response has only the ports of the listener that was asked. */
    public List<org.apache.kafka.common.Node> getAliveBrokerNodes(ListenerName listener) {
        var listed = all().brokers();
        return Servers.brokers(owner.node).stream().filter(n -> listed.find(n.id()) != null && n.settings().ports.containsKey(listener.value()))
            .map(n -> new org.apache.kafka.common.Node(n.id(), listed.find(n.id()).host(), n.settings().ports.get(listener.value()), listed.find(n.id()).rack()))
            .toList();
    }

    public Optional<org.apache.kafka.common.Node> getPartitionLeaderEndpoint(String topic, int index, ListenerName listener) {
        return partition(topic, index).map(p -> getAliveBrokerNode(p.leaderId(), listener).orElse(org.apache.kafka.common.Node.noNode()));
    }

    public Map<Integer, org.apache.kafka.common.Node> getPartitionReplicaEndpoints(TopicPartition tp, ListenerName listener) {
        List<Integer> replicas = partition(tp.topic(), tp.partition()).map(MetadataResponsePartition::replicaNodes).orElse(List.of());
        return getAliveBrokerNodes(listener).stream().filter(n -> replicas.contains(n.id())).collect(Collectors.toMap(n -> n.id(), n -> n));
    }
}
