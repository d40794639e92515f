"""The interface that ../start describes, shared by the drivers in Python."""

import base64
import logging
import sys
import threading
from collections.abc import Callable
from typing import NamedTuple


class Record(NamedTuple):
    timestamp: int
    key: bytes | None
    value: bytes | None


def decode(field: str) -> bytes | None:
    return None if field == "-" else base64.b64decode(field)


def encode(data: bytes | None) -> str:
    return "-" if data is None else base64.b64encode(data).decode()


def parse(text: str) -> Record:
    timestamp, key, value = text.split(":")
    return Record(int(timestamp), decode(key), decode(value))


def serve_batches(send: Callable[[list[Record]], list[int]]) -> None:
    """Passes each line of the input to `send`, which returns the offsets or raises the client's error."""
    for line in sys.stdin:
        batch = [parse(text) for text in line.split()]
        try:
            offsets = send(batch)
        except Exception as error:
            print("error", repr(error), flush=True)
        else:
            print("ok", *offsets, flush=True)


def print_record(partition: int, offset: int, record: Record) -> None:
    print(f"{partition} {offset} {record.timestamp}:{encode(record.key)}:{encode(record.value)}", flush=True)


def end_of_input() -> threading.Event:
    """Returns an event that is set at the end of the input."""
    ended = threading.Event()

    def watch() -> None:
        sys.stdin.read()
        ended.set()

    threading.Thread(target=watch, daemon=True).start()
    return ended


def main(produce: Callable[[str, str, str], None], consume: Callable[[str, str, str, str], None]) -> None:
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
    command, *args = sys.argv[1:]
    if command == "produce":
        produce(*args)
    else:
        consume(*args)
