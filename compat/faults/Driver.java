import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver of Kafka's Java client. driver.go describes its commands and events. */
@SuppressWarnings({"deprecation", "removal"})
public record Driver(String name, BlockingQueue<String[]> commands) implements ConsumerRebalanceListener {
    private static final Duration POLL = Duration.ofMillis(200);

    public static void main(String[] args) {
        Map<String, Driver> actors = new HashMap<>();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            String[] words = line.split(" ");
            if (actors.containsKey(words[0])) {
                actors.get(words[0]).commands.add(words);
                return;
            }
            Driver actor = new Driver(words[0], new LinkedBlockingQueue<>());
            actors.put(words[0], actor);
            new Thread(() -> actor.run(words)).start();
        });
        Runtime.getRuntime().halt(0);
    }

    private void run(String[] words) {
        Map<String, Object> config = new HashMap<>();
        for (int i = 3; i < words.length; i++) {
            String[] pair = words[i].split("=", 2);
            config.put(pair[0], pair[1]);
        }
        config.computeIfPresent("partition.assignment.strategy",
                (key, value) -> (value.equals("range") ? RangeAssignor.class : CooperativeStickyAssignor.class).getName());
        try {
            switch (words[1]) {
                case "producer" -> produce(words[2], config);
                case "consumer" -> consume(words[2], config);
                case "share" -> share(words[2], config);
                default -> throw new IllegalArgumentException(words[1]);
            }
        } catch (Exception e) {
            say("ended " + describe(e));
        }
    }

    private void produce(String topic, Map<String, Object> config) throws InterruptedException {
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (String[] words = commands.take(); !words[1].equals("close"); words = commands.take()) {
                try {
                    switch (words[1]) {
                        case "send" -> producer.send(new ProducerRecord<>(topic, Integer.valueOf(words[2]), null, words[3])).get();
                        case "init" -> producer.initTransactions();
                        case "begin" -> producer.beginTransaction();
                        case "commit" -> producer.commitTransaction();
                        case "abort" -> producer.abortTransaction();
                        default -> throw new IllegalArgumentException(words[1]);
                    }
                    say("result ok");
                } catch (KafkaException | ExecutionException | IllegalStateException e) {
                    say("result " + describe(e));
                }
            }
        }
    }

    private void consume(String topic, Map<String, Object> config) {
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic), this);
            while (commands.isEmpty()) {
                try {
                    if (print(consumer.poll(POLL)) && "false".equals(config.get("enable.auto.commit"))) {
                        commit(consumer::commitSync);
                    }
                } catch (KafkaException e) {
                    say("error " + describe(e));
                }
            }
        }
    }

    private void share(String topic, Map<String, Object> config) {
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (commands.isEmpty()) {
                if (print(consumer.poll(POLL))) {
                    commit(() -> consumer.commitSync().values().forEach(result -> result.ifPresent(e -> { throw e; })));
                }
            }
        }
    }

    private boolean print(ConsumerRecords<String, String> records) {
        records.forEach(record -> say("record " + record.value() + record.deliveryCount().map(n -> "#" + n).orElse("")));
        return !records.isEmpty();
    }

    private void commit(Runnable commit) {
        try {
            commit.run();
            say("commit ok");
        } catch (KafkaException e) {
            say("commit " + describe(e));
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) { callback("assigned", partitions); }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) { callback("revoked", partitions); }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) { callback("lost", partitions); }

    private void callback(String which, Collection<TopicPartition> partitions) {
        if (!partitions.isEmpty()) {
            say("callback " + which);
        }
    }

    private static String describe(Throwable e) {
        while (e.getCause() != null) {
            e = e.getCause();
        }
        Errors error = Errors.forException(e);
        return (error == Errors.UNKNOWN_SERVER_ERROR ? e.getClass().getSimpleName() : error.name()) + " " + e.getMessage();
    }

    private void say(String event) {
        System.out.println(name + " " + event.replace('\n', ' '));
    }
}
