package shop;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Produced;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.EnableKafkaStreams;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.stereotype.Component;

/** An order is the name of a product. The shop pays for it in a transaction, and counts the payments of each product with Streams. */
@SpringBootApplication
@EnableKafkaStreams
@EnableScheduling // for the pauses of retry topics
public class Shop {
  @Component
  static class Till implements DisposableBean {
    final BlockingQueue<String> givenUp = new LinkedBlockingQueue<>();
    private final Set<String> tried = ConcurrentHashMap.newKeySet();
    private final KafkaTemplate<String, String> transactions;

    Till(ProducerFactory<String, String> producers) {
      transactions = new KafkaTemplate<>(producers, Map.of("transactional.id", "till-"));
    }

    /** A pear fails once, and a stone always. Each failure aborts a payment that the broker has got already. */
    @RetryableTopic
    @KafkaListener(topics = "orders", groupId = "till")
    void pay(String product) {
      transactions.executeInTransaction(template -> {
        template.send("payments", product);
        template.flush();
        if (product.equals("stone") || product.equals("pear") && tried.add(product)) throw new IllegalStateException("no " + product);
        return null;
      });
    }

    @DltHandler
    void giveUp(String product) {
      givenUp.add(product);
    }

    @Override
    public void destroy() {
      transactions.destroy();
    }
  }

  @Component
  static class Board {
    final List<String> totals = new CopyOnWriteArrayList<>();

    /** It never fails, so its topics for retries and dead letters stay empty. */
    @RetryableTopic
    @KafkaListener(topics = "totals", groupId = "board")
    void show(String total) {
      totals.add(total);
    }
  }

  @Bean
  KStream<String, String> totals(StreamsBuilder builder) {
    KStream<String, String> payments = builder.stream("payments", Consumed.with(Serdes.String(), Serdes.String()));
    payments.groupBy((key, product) -> product, Grouped.with(Serdes.String(), Serdes.String())).count().toStream()
        .mapValues((product, count) -> product + "=" + count).to("totals", Produced.with(Serdes.String(), Serdes.String()));
    return payments;
  }
}
