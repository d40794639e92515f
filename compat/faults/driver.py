"""The driver of librdkafka. driver.go describes its commands and events."""

import os
import queue
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer

POLL = 0.2
PRINTING = threading.Lock()


def describe(error):
    return f"{error.name()} {error.str()}"


class Actor:
    def __init__(self, name, kind, topic, *pairs):
        self.name, self.kind, self.topic = name, kind, topic
        self.commands = queue.Queue()
        self.config = dict(pair.split("=", 1) for pair in pairs) | {"log_level": 0}
        if "request.timeout.ms" in self.config:  # librdkafka only passes that one to the broker
            self.config["socket.timeout.ms"] = self.config["request.timeout.ms"]

    def say(self, event):
        with PRINTING:
            print(self.name, event.replace("\n", " "), flush=True)

    def run(self):
        try:
            {"producer": self.produce, "consumer": self.consume, "share": self.share}[self.kind]()
        except Exception as e:
            self.say(f"ended {e!r}")

    def attempt(self, event, call, *args):
        try:
            call(*args)
            self.say(f"{event} ok")
        except KafkaException as e:
            self.say(f"{event} {describe(e.args[0])}")

    def produce(self):
        producer = Producer(self.config)

        def send(partition, value):
            errors = []
            producer.produce(self.topic, value, partition=int(partition), on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            if errors[0]:
                raise KafkaException(errors[0])

        calls = {
            "send": send,
            "init": producer.init_transactions,
            "begin": producer.begin_transaction,
            "commit": producer.commit_transaction,
            "abort": producer.abort_transaction,
        }
        for command, *args in iter(self.commands.get, ["close"]):
            self.attempt("result", calls[command], *args)

    def consume(self):
        def callback(which):
            return lambda _, partitions: partitions and self.say(f"callback {which}")

        with Consumer(self.config) as consumer:
            consumer.subscribe([self.topic], on_assign=callback("assigned"), on_revoke=callback("revoked"), on_lost=callback("lost"))
            while self.commands.empty():
                message = consumer.poll(POLL)
                if message is not None and self.show(message) and self.config["enable.auto.commit"] == "false":
                    self.attempt("commit", lambda: consumer.commit(asynchronous=False))

    def share(self):
        def commit():
            for error in consumer.commit_sync().values():
                if error:
                    raise error

        with ShareConsumer(self.config) as consumer:
            consumer.subscribe([self.topic])
            while self.commands.empty():
                if [m for m in consumer.poll(POLL) if self.show(m, f"#{m.delivery_count()}")]:
                    self.attempt("commit", commit)

    def show(self, message, suffix=""):
        error = message.error()
        self.say(f"error {describe(error)}" if error else f"record {message.value().decode()}{suffix}")
        return not error


def main():
    actors = {}
    for line in sys.stdin:
        name, *words = line.split()
        if name in actors:
            actors[name].commands.put(words)
        else:
            actors[name] = Actor(name, *words)
            threading.Thread(target=actors[name].run).start()
    os._exit(0)


main()
