"""Share group members that use librdkafka. remote.go describes the protocol."""

import base64
import json
import os
import socket
import sys
import threading
import traceback

from confluent_kafka import AcknowledgeType, KafkaException, Message, ShareConsumer, TopicPartition


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def delivery(message: Message) -> dict[str, object]:
    if message.error():
        raise KafkaException(message.error())
    return {
        "offset": message.offset(),
        "count": message.delivery_count(),
        "timestamp": message.timestamp()[1],
        "key": message.key(),
        "value": message.value(),
        "headers": [{"key": key, "value": value} for key, value in message.headers() or []],
    }


def work(connection: socket.socket) -> None:
    def send(**report: object) -> None:
        connection.sendall(json.dumps(report, default=encode).encode() + b"\n")

    def acknowledged(offsets: dict[TopicPartition, set[int]], error: KafkaException | None) -> None:
        for partition_offsets in offsets.values():
            send(acknowledged=sorted(partition_offsets), error=str(error or ""))

    lines = connection.makefile()
    config = json.loads(lines.readline())
    consumer = ShareConsumer(config)
    consumer.set_acknowledgement_commit_callback(acknowledged)
    consumer.subscribe(["jobs"])
    while True:
        messages = list(consumer.poll(1.0))
        if not messages:
            continue
        send(delivered=[delivery(message) for message in messages])
        types = json.loads(lines.readline())
        if config["share.acknowledgement.mode"] == "explicit":
            for message, name in zip(messages, types, strict=True):
                consumer.acknowledge(message, AcknowledgeType[name])
            consumer.commit_sync()


def abort(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    threading.excepthook = abort
    port, members = map(int, sys.argv[1:])
    for _ in range(members):
        connection = socket.create_connection(("127.0.0.1", port))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=work, args=(connection,)).start()


if __name__ == "__main__":
    main()
