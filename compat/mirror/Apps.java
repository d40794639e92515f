import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/** The applications in Java. apps_test.go describes their commands and events. */
public final class Apps extends Thread {
    private static final long PAUSE = 300;

    private final String kind;
    private final Properties config = new Properties();
    private volatile String topic;
    private volatile boolean stopping;
    private int round;

    private Apps(String[] words) {
        super(words[0]);
        kind = words[1];
        topic = words[2];
        for (int i = 3; i < words.length; i++) {
            var pair = words[i].split("=", 2);
            config.put(pair[0], pair[1]);
        }
    }

    public static void main(String[] args) {
        var apps = new HashMap<String, Apps>();
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split("\t")).forEach(words -> {
            switch (words[1]) {
                case "stop" -> apps.get(words[0]).stopping = true;
                case "topic" -> apps.get(words[0]).topic = words[2];
                default -> apps.computeIfAbsent(words[0], name -> new Apps(words)).start();
            }
        });
        Runtime.getRuntime().halt(0);
    }

    private void say(String event) {
        System.out.println(getName() + " " + event.replace('\n', ' '));
    }

    @Override
    public void run() {
        while (!stopping) {
            try {
                sleep(PAUSE);
                switch (kind) {
                    case "consumer" -> consume();
                    case "streams" -> count();
                    default -> produce();
                }
            } catch (Throwable e) {
                say("failed " + e + (e.getCause() == null ? "" : ": " + e.getCause()));
            }
        }
        say("stopped");
    }

    private void produce() throws Exception {
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        try {
            boolean transactional = kind.equals("transactor");
            if (transactional) {
                producer.initTransactions();
            }
            for (; !stopping; sleep(PAUSE)) {
                round++;
                if (transactional) {
                    transact(producer);
                } else {
                    send(producer);
                }
            }
        } finally {
            producer.close(Duration.ZERO);
        }
    }

    private void transact(KafkaProducer<String, String> producer) throws InterruptedException {
        producer.beginTransaction();
        try {
            send(producer);
            if (round % 3 != 0) {
                producer.commitTransaction();
                say("committed " + round);
                return;
            }
        } catch (KafkaException | ExecutionException e) {
            say("error " + e);
        }
        producer.abortTransaction();
    }

    private void send(KafkaProducer<String, String> producer) throws InterruptedException, ExecutionException {
        String to = topic, value = getName() + "/" + round;
        var answers = new ArrayList<Future<RecordMetadata>>();
        for (int partition = 0; partition < 3; partition++) {
            answers.add(producer.send(new ProducerRecord<>(to, partition, "k" + round % 5, value)));
        }
        for (var answer : answers) {
            say("record " + to + " " + answer.get().partition() + " " + answer.get().offset() + " " + value);
        }
    }

    private void consume() {
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                for (var r : consumer.poll(Duration.ofMillis(PAUSE))) {
                    say("record " + r.topic() + " " + r.partition() + " " + r.offset() + " " + r.value());
                }
            }
        }
    }

    private void count() throws Throwable {
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        var builder = new StreamsBuilder();
        builder.<String, String>stream(topic).groupBy((key, value) -> key).count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
                .toStream().mapValues(count -> count.toString()).to(getName() + "-out");
        var failures = new LinkedBlockingQueue<Throwable>();
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.setUncaughtExceptionHandler(e -> {
                failures.add(e);
                return StreamThreadExceptionResponse.SHUTDOWN_CLIENT; // the default
            });
            streams.start();
            while (!stopping) {
                var failure = failures.poll(PAUSE, TimeUnit.MILLISECONDS);
                if (failure != null) {
                    throw failure;
                }
            }
        }
    }
}
