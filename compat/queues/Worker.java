import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A share group member that uses Kafka's Java client. remote.go describes the protocol. */
public record Worker(BufferedReader in, PrintStream out) {
    private static final ObjectMapper JSON = new ObjectMapper();

    record Header(String key, byte[] value) {}

    record Delivery(long offset, int count, long timestamp, byte[] key, byte[] value, List<Header> headers) {
        static Delivery of(ConsumerRecord<byte[], byte[]> r) {
            var headers = Arrays.stream(r.headers().toArray()).map(h -> new Header(h.key(), h.value())).toList();
            int count = r.deliveryCount().orElseThrow();
            return new Delivery(r.offset(), count, r.timestamp(), r.key(), r.value(), headers);
        }
    }

    public static void main(String[] args) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            var socket = new Socket("127.0.0.1", Integer.parseInt(args[0]));
            socket.setTcpNoDelay(true);
            var in = new BufferedReader(new InputStreamReader(socket.getInputStream()));
            new Thread(new Worker(in, new PrintStream(socket.getOutputStream()))::run).start();
        }
    }

    private void run() {
        Map<String, Object> config = receive(new TypeReference<>() {});
        boolean explicit = config.get("share.acknowledgement.mode").equals("explicit");
        var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.setAcknowledgementCommitCallback((offsets, error) -> {
            String failure = error == null ? "" : error.toString();
            offsets.values().forEach(acknowledged -> send(Map.of("acknowledged", acknowledged, "error", failure)));
        });
        consumer.subscribe(List.of("jobs"));
        while (true) {
            List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
            consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
            if (records.isEmpty()) {
                continue;
            }
            send(Map.of("delivered", records.stream().map(Delivery::of).toList()));
            List<AcknowledgeType> types = receive(new TypeReference<>() {});
            if (explicit) {
                for (int i = 0; i < records.size(); i++) {
                    consumer.acknowledge(records.get(i), types.get(i));
                }
                consumer.commitSync();
            }
        }
    }

    private void send(Object report) {
        try {
            out.println(JSON.writeValueAsString(report));
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    private <T> T receive(TypeReference<T> type) {
        try {
            return JSON.readValue(in.readLine(), type);
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }
}
