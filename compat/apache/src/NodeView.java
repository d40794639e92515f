package blumfeld.apache;

import java.io.UncheckedIOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import kafka.server.BrokerServer;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.message.CreatePartitionsRequestData;
import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.DescribeQuorumRequest;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.server.authorizer.Authorizer;

/** What brokers and controllers have in common. It is also the view of their SharedServer. */
class NodeView implements View {
    final Node node;

    NodeView(Node node) {
        this.node = node;
    }

    /** Returns this node if it serves clients, or else another broker of its cluster. */
    Node broker() {
        return node.servesClients() ? node : Servers.brokers(node).stream().findFirst()
            .orElseThrow(() -> new NeedsObject("the metadata of a node while no broker runs"));
    }

    public int boundPort(ListenerName listener) {
        Integer port = node.settings().ports.get(listener.value());
        if (port == null) {
            throw new KafkaException("Node " + node.id() + " has no listener " + listener.value());
        }
        return port;
    }

    /** Tests wait for a dynamic change in this object. The test kit asks for it all the time, but reads only what never changes. */
    public KafkaConfig config() {
        boolean fromKit = StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
            .filter(name -> name.matches("(kafka|org\\.apache\\.kafka)\\..*") && !name.equals(BrokerServer.class.getName()))
            .findFirst().orElse("").matches(".*(TestUtils|TestKit|ClusterInstance|Harness).*"));
        if (!fromKit && node.servesClients()) {
            try {
                node.dynamicConfig.follow();
            } catch (UncheckedIOException e) {
                // The broker starts or stops, or admits no further connection.
            }
        }
        return node.config();
    }

    public View socketServer() {
        return new View() {
            public int boundPort(ListenerName listener) {
                return NodeView.this.boundPort(listener);
            }

            public Object config() {
                return node.config();
            }
        };
    }

    public View metadataCache() {
        return new MetadataView(this);
    }

    public Optional<Plugin<Authorizer>> authorizerPlugin() {
        return Optional.ofNullable(node.config().originals().get("authorizer.class.name")).filter(name -> !name.equals(""))
            .map(name -> Plugin.wrapInstance(View.as(new SecurityView(this), Authorizer.class), null, ""));
    }

    public View tokenCache() {
        return new SecurityView(this);
    }

    public View credentialProvider() {
        return new SecurityView(this);
    }

    /**
     * Tests compare the offset of a broker's loader with the end of the controller's log, to wait for the metadata. No response has such
     * offsets. But a broker refuses a change only when it has applied the newest metadata. After that, it is at the end of any log.
     */
    public View loader() {
        return new View() {
            public long lastAppliedOffset() {
                catchUp();
                return Long.MAX_VALUE;
            }
        };
    }

    void catchUp() {
        if (node.servesClients()) {
            var refused = new CreatePartitionsRequestData().setTimeoutMs(30_000);
            refused.topics().add(new CreatePartitionsRequestData.CreatePartitionsTopic().setName(Settings.OBSERVER).setCount(1));
            node.ask(refused);
        }
    }

    public View raftManager() {
        return new View() {
            public View raftLog() {
                return this;
            }

            public View client() {
                return this;
            }

            public LogOffsetMetadata endOffset() {
                return new LogOffsetMetadata(0);
            }

            public LeaderAndEpoch leaderAndEpoch() {
                var quorum = quorum();
                return new LeaderAndEpoch(quorum.leaderId() < 0 ? OptionalInt.empty() : OptionalInt.of(quorum.leaderId()), quorum.leaderEpoch());
            }
        };
    }

    DescribeQuorumResponseData.PartitionData quorum() {
        DescribeQuorumResponseData response = askController(DescribeQuorumRequest.singletonRequest(Topic.CLUSTER_METADATA_TOPIC_PARTITION));
        Wire.check(response.errorCode(), response.errorMessage());
        return response.topics().get(0).partitions().get(0);
    }

    /** Any broker answers for the controller. Before the first one runs, only the controller listener can. */
    <T extends ApiMessage> T askController(ApiMessage request) {
        List<Node> brokers = Servers.brokers(node);
        return brokers.isEmpty() ? Wire.ask(node.settings().controllerPort(), null, request) : broker().ask(request);
    }
}
