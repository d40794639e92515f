"""The applications with librdkafka. apps_test.go describes their commands and events."""

import os
import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

PAUSE = 0.3
PRINTING = threading.Lock()


class App:
    def __init__(self, name, kind, topic, *pairs):
        self.name, self.kind, self.topic = name, kind, topic
        self.config = dict(pair.split("=", 1) for pair in pairs)
        self.stopping = threading.Event()
        self.round = 0

    def say(self, *words):
        with PRINTING:
            print(self.name, *words, flush=True)

    def show(self, message):
        self.say("record", message.topic(), message.partition(), message.offset(), message.value().decode())

    def run(self):
        while not self.stopping.wait(PAUSE):
            try:
                (self.consume if self.kind == "consumer" else self.produce)()
            except Exception as e:
                self.say("failed", repr(e))
        self.say("stopped")

    def produce(self):
        producer = Producer(self.config)
        step = self.send
        if self.kind == "transactor":
            producer.init_transactions()
            step = self.transact
        while not self.stopping.wait(PAUSE):
            self.round += 1
            step(producer)

    def transact(self, producer):
        producer.begin_transaction()
        try:
            self.send(producer)
            if self.round % 3:
                producer.commit_transaction()
                self.say("committed", self.round)
                return
        except KafkaException as e:
            self.say("error", repr(e))
        producer.abort_transaction()

    def send(self, producer):
        topic, answers = self.topic, []
        for partition in range(3):
            producer.produce(topic, f"{self.name}/{self.round}", f"k{self.round % 5}", partition, on_delivery=lambda *a: answers.append(a))
        producer.flush()
        for error, message in answers:
            if error:
                raise KafkaException(error)
            self.show(message)

    def consume(self):
        with Consumer(self.config) as consumer:
            consumer.subscribe([self.topic])
            while not self.stopping.is_set():
                message = consumer.poll(PAUSE)
                if message is None:
                    continue
                error = message.error()
                if not error:
                    self.show(message)
                elif error.code() == KafkaError._PARTITION_EOF:
                    self.say("end", message.partition())
                elif error.fatal() or error.code() == KafkaError._FATAL:
                    raise KafkaException(error)
                else:
                    self.say("error", repr(error))


def main():
    apps = {}
    for line in sys.stdin:
        name, command, *words = line.rstrip("\n").split("\t")
        if command == "stop":
            apps[name].stopping.set()
        elif command == "topic":
            apps[name].topic = words[0]
        else:
            apps[name] = App(name, command, *words)
            threading.Thread(target=apps[name].run).start()
    os._exit(0)


main()
