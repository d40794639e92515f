import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** The 0.9 client has no timestamps. */
final class Timestamps {
    static ProducerRecord<byte[], byte[]> record(String topic, long timestamp, byte[] key, byte[] value) {
        return new ProducerRecord<>(topic, 0, key, value);
    }

    static long of(ConsumerRecord<byte[], byte[]> record) {
        return -1;
    }
}
