"""The driver for pykafka, with its default broker_version of 0.9.0."""

import queue

import interface
from interface import Record
from pykafka import KafkaClient
from pykafka.common import CompressionType, OffsetType


def produce(addrs: str, topic: str, codec: str) -> None:
    client = KafkaClient(addrs)  # its topics hold only a weak reference to the cluster
    producer = client.topics[topic].get_producer(
        partitioner=lambda partitions, key: next(p for p in partitions if p.id == 0),
        compression=getattr(CompressionType, codec.upper()),
        required_acks=-1,
        linger_ms=50,
        delivery_reports=True,
    )

    def next_error() -> Exception | None:
        while True:
            try:
                return producer.get_delivery_report(timeout=1)[1]
            except queue.Empty:
                producer.start()  # raises the exception of a dead worker thread, which would never report

    def send(batch: list[Record]) -> list[int]:
        messages = [producer.produce(r.value, r.key) for r in batch]
        errors = [next_error() for _ in messages]
        for error in errors:
            if error is not None:
                raise error
        return [message.offset for message in messages]

    interface.serve_batches(send)
    producer.stop()


def consume(addrs: str, topic: str, group: str, reset: str) -> None:
    client = KafkaClient(addrs, socket_timeout_ms=60000)  # JoinGroup can block for the session timeout of 30 s
    consumer = client.topics[topic].get_balanced_consumer(
        group.encode(),
        managed=True,  # the alternative coordinates through ZooKeeper
        auto_offset_reset=getattr(OffsetType, reset.upper()),
        auto_commit_enable=True,
        auto_commit_interval_ms=200,
        heartbeat_interval_ms=500,
        consumer_timeout_ms=100,
        offsets_channel_backoff_ms=50,  # each rebalance retries a commit with the previous generation
    )
    ended = interface.end_of_input()
    while not ended.is_set():
        m = consumer.consume()
        if m is None:
            continue
        timestamp = m.timestamp if m.protocol_version > 0 else -1
        interface.print_record(m.partition_id, m.offset, Record(timestamp, m.partition_key, m.value))
    consumer.stop()


if __name__ == "__main__":
    interface.main(produce, consume)
