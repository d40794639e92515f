package blumfeld.apache;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kafka.server.ControllerServer;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.IncrementalAlterConfigsResponseData;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsResponse;
import org.apache.kafka.controller.ResultOrError;

/** The view of a ControllerServer, and of its Controller. */
final class ControllerView extends NodeView {
    private final ControllerServer server;

    ControllerView(Node node, ControllerServer server) {
        super(node);
        this.server = server;
    }

    public void startup() throws IOException, InterruptedException {
        Features.remember(node, server.bootstrapMetadata());
        node.startController();
        int port = node.settings().controllerPort();
        node.await(() -> {
            try (var socket = Wire.connect(port, null)) {
                return socket.isConnected();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        server.socketServerFirstBoundPortFuture().complete(port);
    }

    public void shutdown() throws IOException, InterruptedException {
        node.stopController();
    }

    public View controller() {
        return this;
    }

    public boolean isActive() {
        return node.runs() && quorum().leaderId() == node.id();
    }

    public CompletableFuture<Void> waitForReadyBrokers(int count) throws InterruptedException {
        node.await(() -> count == 0 || !Servers.brokers(node).isEmpty()
            && broker().<MetadataResponseData>ask(new MetadataRequestData().setTopics(List.of())).brokers().size() >= count);
        return CompletableFuture.completedFuture(null);
    }

    public CompletableFuture<Map<ConfigResource, ApiError>> incrementalAlterConfigs(
            Object context, Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>> changes, boolean validateOnly, boolean forwarded) {
        Map<ConfigResource, Collection<AlterConfigOp>> ops = new HashMap<>();
        changes.forEach((resource, keys) -> ops.put(resource,
            keys.entrySet().stream().map(k -> new AlterConfigOp(new ConfigEntry(k.getKey(), k.getValue().getValue()), k.getValue().getKey())).toList()));
        IncrementalAlterConfigsResponseData response = askController(new IncrementalAlterConfigsRequest.Builder(ops.keySet(), ops, validateOnly).build().data());
        return CompletableFuture.completedFuture(IncrementalAlterConfigsResponse.fromResponseData(response));
    }

    public CompletableFuture<Map<String, Uuid>> findAllTopicIds(Object context) {
        new NodeView(broker()).catchUp();
        return CompletableFuture.completedFuture(new MetadataView(this).topicNamesToIds());
    }

    public CompletableFuture<Map<String, ResultOrError<Uuid>>> findTopicIds(Object context, Collection<String> names) {
        return findAllTopicIds(context).thenApply(ids -> names.stream().collect(Collectors.toMap(name -> name,
            name -> ids.containsKey(name) ? new ResultOrError<>(ids.get(name)) : new ResultOrError<>(new ApiError(Errors.UNKNOWN_TOPIC_OR_PARTITION)))));
    }
}
