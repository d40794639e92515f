package blumfeld.apache;

import java.io.File;
import java.util.List;
import java.util.Optional;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeLogDirsRequestData;
import org.apache.kafka.common.message.DescribeLogDirsResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.message.ListOffsetsResponseData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;

/** The view of a LogManager and a ReplicaManager: DescribeLogDirs and ListOffsets. For a broker that is stopped, it looks at the folders. */
final class LogsView implements View {
    private final Node node;

    LogsView(Node node) {
        this.node = node;
    }

    public View logManager() {
        return this;
    }

    public MetadataView metadataCache() {
        return new MetadataView(new NodeView(node));
    }

    public int localBrokerId() {
        return node.id();
    }

    public ProducerStateManagerConfig producerStateManagerConfig() {
        var config = new NodeView(node).config();
        return new ProducerStateManagerConfig(config.getInt("producer.id.expiration.ms"), config.getBoolean("transaction.partition.verification.enable"));
    }

    public LogConfig currentDefaultConfig() {
        return new LogConfig(new NodeView(node).config().extractLogConfigMap());
    }

    private List<DescribeLogDirsResponseData.DescribeLogDirsResult> dirs() {
        return node.servesClients() ? node.<DescribeLogDirsResponseData>ask(new DescribeLogDirsRequestData().setTopics(null)).results() : List.of();
    }

    public List<File> liveLogDirs() {
        if (!node.servesClients()) {
            return node.config().logDirs().stream().map(File::new).toList();
        }
        return dirs().stream().filter(dir -> dir.errorCode() == 0).map(dir -> new File(dir.logDir())).toList();
    }

    public boolean isLogDirOnline(String dir) {
        return liveLogDirs().contains(new File(dir));
    }

    public Optional<Log> getLog(TopicPartition tp, boolean future) {
        if (!node.servesClients() && !future) {
            return node.config().logDirs().stream().map(dir -> new File(dir, tp.toString())).filter(File::exists).findAny().map(dir -> new Log(tp, dir, 0));
        }
        for (var dir : dirs()) {
            for (var topic : dir.topics()) {
                for (var p : topic.partitions()) {
                    if (topic.name().equals(tp.topic()) && p.partitionIndex() == tp.partition() && p.isFutureKey() == future) {
                        return Optional.of(new Log(tp, new File(dir.logDir(), tp.toString()), p.partitionSize()));
                    }
                }
            }
        }
        return Optional.empty();
    }

    public Optional<Log> getLog(TopicPartition tp) {
        return getLog(tp, false);
    }

    public Optional<Log> localLog(TopicPartition tp) {
        return getLog(tp);
    }

    public Log localLogOrException(TopicPartition tp) {
        return getLog(tp).orElseThrow(Errors.NOT_LEADER_OR_FOLLOWER::exception);
    }

    public Optional<Log> onlinePartition(TopicPartition tp) {
        return node.servesClients() ? getLog(tp) : Optional.empty();
    }

    public HostedPartition<Partition> getPartition(TopicPartition tp) {
        return onlinePartition(tp).isEmpty() ? new HostedPartition.None<>() : new HostedPartition.Online<>(View.as(localLogOrException(tp), Partition.class));
    }

    public long getLogEndOffsetLag(TopicPartition tp, long end, boolean future) {
        Log log = localLogOrException(tp);
        return future ? log.logEndOffset() - end : log.isLeader() ? Math.max(log.highWatermark() - end, 0) : 0;
    }

    /** The view of a UnifiedLog, and of its Partition. */
    final class Log implements View {
        private final TopicPartition tp;
        private final File dir;
        private final long size;

        Log(TopicPartition tp, File dir, long size) {
            this.tp = tp;
            this.dir = dir;
            this.size = size;
        }

        public File dir() {
            return dir;
        }

        public String parentDir() {
            return dir.getParent();
        }

        public long size() {
            return getLog(tp).map(now -> now.size).orElse(size);
        }

        public int numberOfSegments() {
            return dir.list((in, name) -> name.endsWith(".log")).length;
        }

        public LogConfig config() {
            var values = new LogConfig(metadataCache().configs(ConfigResource.Type.TOPIC, tp.topic(), false)).values(); // parsed, as in Kafka's defaults
            return new LogConfig(values, metadataCache().topicConfig(tp.topic()).stringPropertyNames());
        }

        public long logStartOffset() {
            return offset(ListOffsetsRequest.DEBUGGING_REPLICA_ID, ListOffsetsRequest.EARLIEST_TIMESTAMP).offset();
        }

        public long logEndOffset() {
            return offset(ListOffsetsRequest.DEBUGGING_REPLICA_ID, ListOffsetsRequest.LATEST_TIMESTAMP).offset();
        }

        public long highWatermark() {
            var found = offset(ListOffsetsRequest.CONSUMER_REPLICA_ID, ListOffsetsRequest.LATEST_TIMESTAMP);
            if (found.errorCode() == Errors.NOT_LEADER_OR_FOLLOWER.code()) {
                throw new NeedsObject("UnifiedLog.highWatermark of a follower");
            }
            return found.offset();
        }

        public Optional<Log> leaderLogIfLocal() {
            return isLeader() ? Optional.of(this) : Optional.empty();
        }

        public boolean isLeader() {
            return offset(ListOffsetsRequest.CONSUMER_REPLICA_ID, ListOffsetsRequest.EARLIEST_TIMESTAMP).errorCode() == 0;
        }

        public Optional<Integer> leaderReplicaIdOpt() {
            return Optional.of(partition().leaderId()).filter(id -> id >= 0);
        }

        public Optional<Integer> leaderIdIfLocal() {
            return leaderLogIfLocal().map(log -> node.id());
        }

        public int getLeaderEpoch() {
            return partition().leaderEpoch();
        }

        public List<Integer> inSyncReplicaIds() {
            return partition().isrNodes();
        }

        private MetadataResponsePartition partition() {
            return metadataCache().partition(tp.topic(), tp.partition()).orElseThrow();
        }

        private ListOffsetsResponseData.ListOffsetsPartitionResponse offset(int replica, long timestamp) {
            var partition = new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(tp.partition()).setTimestamp(timestamp);
            var topic = new ListOffsetsRequestData.ListOffsetsTopic().setName(tp.topic()).setPartitions(List.of(partition));
            ListOffsetsResponseData response = node.ask(new ListOffsetsRequestData().setReplicaId(replica).setTopics(List.of(topic)));
            return response.topics().get(0).partitions().get(0);
        }
    }
}
