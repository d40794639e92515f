"""The driver for kcat, configured for a broker that predates ApiVersions."""

import re
import subprocess
import sys
import threading

import interface
from interface import Record

KCAT = ["kcat", "-X", "api.version.request=false", "-X", "broker.version.fallback=0.9.0"]
END_OF_KEY, END_OF_RECORD = b"<key>", b"<record>"


def format_input(record: Record) -> bytes:
    """With -Z, kcat sends an empty key or value as null."""
    return (record.key or b"") + END_OF_KEY + (record.value or b"") + END_OF_RECORD


def produce(addrs: str, topic: str, codec: str) -> None:
    command = [*KCAT, "-b", addrs, "-P", "-t", topic, "-p", "0", "-z", codec, "-Z", "-vvv"]
    command += ["-K", END_OF_KEY.decode(), "-D", END_OF_RECORD.decode(), "-X", "acks=all", "-X", "max.in.flight=1"]

    # kcat buffers its input until it ends, so each batch needs its own process.
    def send(batch: list[Record]) -> list[int]:
        result = subprocess.run(command, input=b"".join(map(format_input, batch)), capture_output=True, check=False)
        log = result.stderr.decode(errors="replace")
        if result.returncode != 0:
            raise RuntimeError(log)
        return [int(offset) for offset in re.findall(r"Message delivered to partition 0 \(offset (-?\d+)\)", log)]

    interface.serve_batches(send)


def consume(addrs: str, topic: str, group: str, reset: str) -> None:
    command = [*KCAT, "-b", addrs, "-u", "-f", r"%p %o %T %K %S\n%k%s", "-X", f"auto.offset.reset={reset}"]
    command += ["-X", "auto.commit.interval.ms=200", "-X", "heartbeat.interval.ms=500", "-X", "session.timeout.ms=30000"]
    command += ["-X", "check.crcs=true", "-G", group, topic]
    kcat = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    output = kcat.stdout

    def stop() -> None:
        sys.stdin.read()
        kcat.terminate()

    def read(size: int) -> bytes | None:
        return None if size < 0 else output.read(size)

    threading.Thread(target=stop, daemon=True).start()
    for header in output:
        partition, offset, timestamp, key_size, value_size = map(int, header.split())
        # kcat prints 0 for a message without a timestamp.
        interface.print_record(partition, offset, Record(timestamp or -1, read(key_size), read(value_size)))
    sys.exit(kcat.wait())


if __name__ == "__main__":
    interface.main(produce, consume)
