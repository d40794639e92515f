import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The driver for the Java clients. ../start describes the interface. */
public final class Driver {
    public static void main(String[] args) throws IOException, InterruptedException {
        Properties config = connection(args[1]);
        if (args[0].equals("produce")) {
            produce(config, args[2], args[3]);
        } else {
            consume(config, args[2], args[3], args[4]);
        }
    }

    private static Properties connection(String addrs) {
        Properties config = new Properties();
        config.put("bootstrap.servers", addrs);
        String mechanism = System.getenv("SASL_MECHANISM");
        if (mechanism == null) {
            return config;
        }
        config.put("security.protocol", "SASL_PLAINTEXT");
        config.put("sasl.mechanism", mechanism);
        config.put("sasl.jaas.config", String.format(
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";",
            System.getenv("SASL_USER"), System.getenv("SASL_PASSWORD")));
        return config;
    }

    private static void produce(Properties config, String topic, String codec) throws IOException, InterruptedException {
        config.put("acks", "all");
        config.put("compression.type", codec);
        config.put("linger.ms", "1000"); // flush ends the batch
        config.put("max.block.ms", System.getenv().getOrDefault("MAX_BLOCK_MS", "60000"));
        config.put("retries", "10");
        config.put("max.in.flight.requests.per.connection", "1");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(send(producer, topic, line));
            }
        }
    }

    private static String send(KafkaProducer<byte[], byte[]> producer, String topic, String batch) throws InterruptedException {
        List<Future<RecordMetadata>> results = new ArrayList<>();
        for (String record : batch.split(" ")) {
            String[] fields = record.split(":", -1);
            results.add(producer.send(Timestamps.record(topic, Long.parseLong(fields[0]), decode(fields[1]), decode(fields[2]))));
        }
        producer.flush();
        StringBuilder response = new StringBuilder("ok");
        try {
            for (Future<RecordMetadata> result : results) {
                response.append(' ').append(result.get().offset());
            }
        } catch (ExecutionException e) {
            return "error " + e.getCause();
        }
        return response.toString();
    }

    private static void consume(Properties config, String topic, String group, String reset) {
        config.put("group.id", group);
        config.put("auto.offset.reset", reset);
        config.put("auto.commit.interval.ms", "200");
        config.put("heartbeat.interval.ms", "500");
        config.put("session.timeout.ms", "30000");
        FutureTask<byte[]> input = new FutureTask<>(System.in::readAllBytes);
        Thread reader = new Thread(input);
        reader.setDaemon(true);
        reader.start();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!input.isDone()) {
                for (var record : consumer.poll(100)) {
                    System.out.println(record.partition() + " " + record.offset() + " "
                        + Timestamps.of(record) + ":" + encode(record.key()) + ":" + encode(record.value()));
                }
            }
        }
    }

    private static byte[] decode(String field) {
        return field.equals("-") ? null : Base64.getDecoder().decode(field);
    }

    private static String encode(byte[] data) {
        return data == null ? "-" : Base64.getEncoder().encodeToString(data);
    }
}
