"""The driver for kafka-python, pinned to the protocol of Kafka 0.10.1."""

import os

import interface
from interface import Record
from kafka import KafkaConsumer, KafkaProducer


def connection(addrs: str) -> dict[str, object]:
    config: dict[str, object] = {"bootstrap_servers": addrs, "api_version": (0, 10, 1)}
    if "SASL_MECHANISM" not in os.environ:
        return config
    return config | {
        "security_protocol": "SASL_PLAINTEXT",
        "sasl_mechanism": os.environ["SASL_MECHANISM"],
        "sasl_plain_username": os.environ["SASL_USER"],
        "sasl_plain_password": os.environ["SASL_PASSWORD"],
    }


def produce(addrs: str, topic: str, codec: str) -> None:
    producer = KafkaProducer(
        **connection(addrs),
        acks="all",
        compression_type=None if codec == "none" else codec,
        linger_ms=1000,  # flush ends the batch
        max_block_ms=int(os.environ.get("MAX_BLOCK_MS", "60000")),
        retries=10,
        max_in_flight_requests_per_connection=1,
    )

    def send(batch: list[Record]) -> list[int]:
        results = [producer.send(topic, r.value, r.key, partition=0, timestamp_ms=r.timestamp) for r in batch]
        producer.flush()
        return [result.get().offset for result in results]

    interface.serve_batches(send)
    producer.close()


def consume(addrs: str, topic: str, group: str, reset: str) -> None:
    consumer = KafkaConsumer(
        topic,
        **connection(addrs),
        group_id=group,
        auto_offset_reset=reset,
        auto_commit_interval_ms=200,
        heartbeat_interval_ms=500,
        session_timeout_ms=30000,
    )
    ended = interface.end_of_input()
    while not ended.is_set():
        for messages in consumer.poll(100).values():
            for m in messages:
                interface.print_record(m.partition, m.offset, Record(m.timestamp, m.key, m.value))
    consumer.close()


if __name__ == "__main__":
    interface.main(produce, consume)
