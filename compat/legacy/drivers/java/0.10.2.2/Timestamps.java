import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** The calls that do not compile with the 0.9 client. */
final class Timestamps {
    static ProducerRecord<byte[], byte[]> record(String topic, long timestamp, byte[] key, byte[] value) {
        return new ProducerRecord<>(topic, 0, timestamp, key, value);
    }

    static long of(ConsumerRecord<byte[], byte[]> record) {
        return record.timestamp();
    }
}
