import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs applications with Kafka's Java client. host.go describes them and their events. */
public record Apps(int id, Map<String, Object> settings, String topic, int pauseMs, boolean neverCommit, List<String> keys, int bytes, boolean renew) {
    public static void main(String[] args) throws Exception {
        var json = new ObjectMapper();
        var stops = new HashMap<Integer, CountDownLatch>();
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var app = json.readValue(lines.nextLine(), Apps.class);
            var stop = new CountDownLatch(1);
            if (stops.putIfAbsent(app.id, stop) == null) {
                new Thread(() -> app.run(stop)).start();
            } else {
                stops.get(app.id).countDown();
            }
        }
        System.exit(0);
    }

    void say(String event) {
        System.out.println(id + " " + event.replace('\n', ' '));
    }

    void run(CountDownLatch stop) {
        try {
            if (settings.containsKey("group.id")) {
                consume(stop);
            } else {
                produce(stop);
            }
        } catch (InterruptedException | RuntimeException e) {
            say("error " + e);
        }
        say("ended");
    }

    void consume(CountDownLatch stop) throws InterruptedException {
        settings.put("max.poll.records", 1);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (stop.getCount() > 0) {
                try {
                    if (consumer.poll(Duration.ofMillis(500)).isEmpty()) {
                        continue;
                    }
                    say("began");
                    if (stop.await(pauseMs, TimeUnit.MILLISECONDS)) {
                        return;
                    }
                    if (!neverCommit) {
                        consumer.commitSync();
                    }
                    say("done");
                } catch (KafkaException e) {
                    say("error " + e);
                }
            }
        }
    }

    void produce(CountDownLatch stop) throws InterruptedException {
        while (stop.getCount() > 0) {
            var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            try {
                produceWith(producer, stop);
            } catch (KafkaException | ExecutionException e) {
                say("error " + e);
                stop.await(1, TimeUnit.SECONDS);
            } finally {
                producer.close(Duration.ofSeconds(1));
            }
        }
    }

    void produceWith(KafkaProducer<String, String> producer, CountDownLatch stop) throws InterruptedException, ExecutionException {
        boolean transactional = settings.containsKey("transactional.id");
        if (transactional) {
            producer.initTransactions();
        }
        do {
            if (transactional) {
                producer.beginTransaction();
            }
            for (var sent : keys.stream().map(key -> producer.send(new ProducerRecord<>(topic, key, "x".repeat(bytes)))).toList()) {
                sent.get();
            }
            if (neverCommit) {
                say("began");
                stop.await();
                return;
            }
            if (transactional) {
                producer.commitTransaction();
            }
            say("done");
        } while (!stop.await(pauseMs, TimeUnit.MILLISECONDS) && !renew);
    }
}
