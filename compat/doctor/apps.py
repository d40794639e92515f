"""Runs applications with librdkafka. host.go describes them and their events."""

import json
import logging
import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

logging.disable()  # the errors are intended
printing = threading.Lock()


def say(app, event, detail=""):
    with printing:
        print(app["id"], event, repr(detail), flush=True)


def consume(app, stop):
    consumer = Consumer(app["settings"])
    consumer.subscribe([app["topic"]])
    while not stop.is_set():
        record = consumer.poll(0.5)
        if record is None:
            continue
        try:
            if record.error():
                raise KafkaException(record.error())
            say(app, "began")
            if stop.wait(app["pauseMs"] / 1000):
                break
            if not app["neverCommit"]:
                consumer.commit(record, asynchronous=False)
            say(app, "done")
        except KafkaException as e:
            say(app, "error", e)
    consumer.close()


def produce_with_one(app, stop):
    producer = Producer(app["settings"])
    transactional = "transactional.id" in app["settings"]
    if transactional:
        producer.init_transactions()
    results = []
    while True:
        if transactional:
            producer.begin_transaction()
        for key in app["keys"]:
            producer.produce(app["topic"], os.urandom(app["bytes"]), key, on_delivery=lambda error, _: results.append(error))
        while producer.flush(0.5):
            if stop.is_set():
                return
        while results:
            if error := results.pop():
                raise KafkaException(error)
        if app["neverCommit"]:
            say(app, "began")
            stop.wait()
            return
        if transactional:
            producer.commit_transaction()
        say(app, "done")
        if stop.wait(app["pauseMs"] / 1000) or app["renew"]:
            return


def produce(app, stop):
    while not stop.is_set():
        try:
            produce_with_one(app, stop)
        except (KafkaException, SystemError) as e:  # flush wraps a fatal error in a SystemError
            say(app, "error", e)
            stop.wait(1)


def run(app, stop):
    app["settings"]["logger"] = logging.getLogger()
    try:
        (consume if "group.id" in app["settings"] else produce)(app, stop)
    finally:
        say(app, "ended")


stops = {}
for line in sys.stdin:
    order = json.loads(line)
    if order["id"] in stops:
        stops[order["id"]].set()
    else:
        stops[order["id"]] = threading.Event()
        threading.Thread(target=run, args=(order, stops[order["id"]])).start()
os._exit(0)
