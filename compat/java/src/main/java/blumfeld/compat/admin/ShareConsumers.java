package blumfeld.compat.admin;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import blumfeld.compat.harness.Await;
import blumfeld.compat.harness.Records;
import blumfeld.compat.harness.Sharing;
import blumfeld.compat.harness.Transactions;
import blumfeld.compat.harness.Varargs;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceAccessMode;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Cases for KafkaShareConsumer (KIP-932). The topic has one partition, and each record has its own batch. */
class ShareConsumers {
    private final Admin admin = Records.admin();
    private TopicPartition partition;

    @BeforeEach
    void createTopic() throws Exception {
        partition = new TopicPartition(Records.topic("share", 1), 0);
    }

    @AfterEach
    void close() {
        admin.close();
    }

    @Test
    void acceptImplicitly() throws Exception {
        String group = Sharing.group("share");
        Records.produce(partition.topic(), 0, "a", "b", "c");
        try (KafkaShareConsumer<String, String> consumer = Sharing.consumer(group, partition.topic())) {
            assertEquals(List.of("a", "b", "c"), Records.values(Sharing.poll(consumer, 3)));
            committed(consumer);
        }
        open(0, group);
        Records.produce(partition.topic(), 0, "d");
        try (KafkaShareConsumer<String, String> consumer = Sharing.consumer(group, partition.topic())) {
            assertEquals(List.of("d"), Records.values(Sharing.poll(consumer, 1)));
        }
    }

    @Test
    void acceptReleaseAndReject() throws Exception {
        String group = Sharing.group("share");
        Records.produce(partition.topic(), 0, "accepted", "released", "rejected");
        try (KafkaShareConsumer<String, String> consumer = explicit(group)) {
            Map<String, AcknowledgeType> types = Map.of("accepted", AcknowledgeType.ACCEPT, "released", AcknowledgeType.RELEASE,
                    "rejected", AcknowledgeType.REJECT);
            int seen = 0;
            while (seen < 3) {
                for (ConsumerRecord<String, String> record : Sharing.poll(consumer, 1)) {
                    assertEquals(Optional.of((short) 1), record.deliveryCount());
                    consumer.acknowledge(record, types.get(record.value()));
                    seen++;
                }
            }
            committed(consumer);
            open(1, group);
            ConsumerRecord<String, String> again = Sharing.poll(consumer, 1).get(0);
            assertEquals("released", again.value());
            assertEquals(Optional.of((short) 2), again.deliveryCount());
            consumer.acknowledge(again);
            committed(consumer);
            open(0, group);
        }
    }

    @Test
    void renew() throws Exception {
        String group = Sharing.group("share");
        Records.produce(partition.topic(), 0, "long work");
        try (KafkaShareConsumer<String, String> consumer = explicit(group)) {
            ConsumerRecord<String, String> record = Sharing.poll(consumer, 1).get(0);
            assertEquals(Optional.of(30_000), consumer.acquisitionLockTimeoutMs());
            consumer.acknowledge(record, AcknowledgeType.RENEW);
            committed(consumer);
            // The client itself returns a renewed record again. The broker has delivered it only once.
            record = Sharing.poll(consumer, 1).get(0);
            assertEquals(Optional.of((short) 1), record.deliveryCount());
            consumer.acknowledge(record);
            committed(consumer);
            open(0, group);
        }
    }

    @Test
    void membersShareAPartition() throws Exception {
        String group = Sharing.group("share");
        try (KafkaShareConsumer<String, String> one = explicit(group, "max.poll.records", "5");
                KafkaShareConsumer<String, String> two = explicit(group)) {
            Records.produce(partition.topic(), 0, IntStream.range(0, 20).mapToObj(Integer::toString).toArray(String[]::new));
            List<ConsumerRecord<String, String>> first = Sharing.poll(one, 1);
            // The first member still has its records. So the second member gets only other records.
            List<ConsumerRecord<String, String>> second = Sharing.poll(two, 1);
            Set<Long> seen = new TreeSet<>();
            acceptUnseen(two, second, seen);
            open(20 - second.size(), group);
            acceptUnseen(one, first, seen);
            // Either member may have prefetched records, which the other cannot get until their locks expire.
            while (seen.size() < 20) {
                acceptUnseen(one, one.poll(Duration.ofMillis(200)).records(partition), seen);
                acceptUnseen(two, two.poll(Duration.ofMillis(200)).records(partition), seen);
            }
            open(0, group);
        }
    }

    @Test
    void closeReleasesTheRecords() throws Exception {
        String group = Sharing.group("share");
        Records.produce(partition.topic(), 0, "a");
        try (KafkaShareConsumer<String, String> consumer = explicit(group)) {
            Sharing.poll(consumer, 1);
        }
        try (KafkaShareConsumer<String, String> consumer = explicit(group)) {
            assertEquals("a", Sharing.poll(consumer, 1).get(0).value());
        }
    }

    @Test
    void lockEnds() throws Exception {
        // By default, a broker allows no shorter lock than 15 s.
        String group = Sharing.group("share", "share.record.lock.duration.ms", "15000");
        Records.produce(partition.topic(), 0, "a");
        try (KafkaShareConsumer<String, String> slow = explicit(group); KafkaShareConsumer<String, String> other = explicit(group)) {
            ConsumerRecord<String, String> record = Sharing.poll(slow, 1).get(0);
            ConsumerRecord<String, String> again = Sharing.poll(other, 1).get(0);
            assertEquals(Optional.of((short) 2), again.deliveryCount());
            slow.acknowledge(record);
            assertTrue(slow.commitSync().values().stream().allMatch(Optional::isPresent), "the broker accepted the slow member");
            other.acknowledge(again);
            committed(other);
            open(0, group);
        }
    }

    @Test
    void deliveryCountLimit() throws Exception {
        String group = Sharing.group("share", "share.delivery.count.limit", "2");
        Records.produce(partition.topic(), 0, "poison", "good");
        try (KafkaShareConsumer<String, String> consumer = explicit(group)) {
            int poison = 0;
            int good = 0;
            while (poison < 2 || good < 1) {
                for (ConsumerRecord<String, String> record : Sharing.poll(consumer, 1)) {
                    boolean bad = record.value().equals("poison");
                    consumer.acknowledge(record, bad ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    poison += bad ? 1 : 0;
                    good += bad ? 0 : 1;
                }
            }
            committed(consumer);
            open(0, group);
        }
    }

    @Test
    @ResourceLock(value = Transactions.VERSION, mode = ResourceAccessMode.READ)
    void readCommitted() throws Exception {
        String group = Sharing.group("share", "share.isolation.level", "read_committed");
        try (KafkaProducer<String, String> producer = Transactions.producer(partition.topic());
                KafkaShareConsumer<String, String> consumer = Sharing.consumer(group, partition.topic())) {
            Transactions.abort(producer, partition, "aborted");
            Transactions.commit(producer, partition, "committed");
            assertEquals(List.of("committed"), Records.values(Sharing.poll(consumer, 1)));
            committed(consumer);
        }
        open(0, group);
    }

    private KafkaShareConsumer<String, String> explicit(String group, Object... properties) {
        return Sharing.consumer(group, partition.topic(), Varargs.prepend(properties, "share.acknowledgement.mode", "explicit"));
    }

    /** Commits the acknowledgements, and asserts that the broker accepts them. */
    private static void committed(KafkaShareConsumer<String, String> consumer) {
        assertEquals(List.of(Optional.empty()), List.copyOf(consumer.commitSync().values()));
    }

    /** Waits until the group has accepted or rejected all records except this number of records. */
    private void open(long count, String group) throws Exception {
        Await.untilPasses(() -> assertEquals(Optional.of(count), admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec()))
                .partitionsToOffsetInfo(group).get().get(partition).lag()));
    }

    /** Accepts records, and asserts that each is delivered for the first time. */
    private static void acceptUnseen(KafkaShareConsumer<String, String> consumer, List<ConsumerRecord<String, String>> records, Set<Long> seen) {
        if (records.isEmpty()) {
            return;
        }
        for (ConsumerRecord<String, String> record : records) {
            assertEquals(Optional.of((short) 1), record.deliveryCount(), () -> record.offset() + " was redelivered");
            assertTrue(seen.add(record.offset()), () -> record.offset() + " has two owners");
            consumer.acknowledge(record);
        }
        committed(consumer);
    }
}
