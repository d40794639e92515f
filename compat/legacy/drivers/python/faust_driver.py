"""The driver for Faust on aiokafka. The consumer is a worker with one agent."""

import asyncio

import faust
import interface
from interface import Record


def new_app(name: str, addrs: str, **settings: object) -> faust.App:
    return faust.App(
        name,
        broker=[f"kafka://{addr}" for addr in addrs.split(",")],
        key_serializer="raw",
        value_serializer="raw",
        web_enabled=False,
        **settings,
    )


async def run_producer(addrs: str, topic: str, codec: str) -> None:
    app = new_app(topic, addrs, producer_compression_type=None if codec == "none" else codec, producer_linger=0.05)
    destination = app.topic(topic)
    loop = asyncio.get_running_loop()

    async def send(batch: list[Record]) -> list[int]:
        # Faust truncates seconds to milliseconds, so the added half keeps rounding errors from changing the result.
        results = [
            await destination.send(key=r.key, value=r.value, partition=0, timestamp=(r.timestamp + 0.5) / 1000)
            for r in batch
        ]
        return [metadata.offset for metadata in await asyncio.gather(*results)]

    await asyncio.to_thread(
        interface.serve_batches, lambda batch: asyncio.run_coroutine_threadsafe(send(batch), loop).result()
    )
    await app.producer.stop()


async def run_worker(addrs: str, topic: str, group: str, reset: str) -> None:
    app = new_app(
        group,
        addrs,
        consumer_auto_offset_reset=reset,
        broker_commit_interval=0.2,
        broker_heartbeat_interval=0.5,
        broker_session_timeout=30,
    )

    @app.agent(app.topic(topic))
    async def print_records(stream: faust.Stream) -> None:
        async for event in stream.events():
            m = event.message
            interface.print_record(m.partition, m.offset, Record(round(m.timestamp * 1000), m.key, m.value))

    app.finalize()
    await app.start()
    await asyncio.to_thread(interface.end_of_input().wait)
    await app.stop()


if __name__ == "__main__":
    interface.main(lambda *args: asyncio.run(run_producer(*args)), lambda *args: asyncio.run(run_worker(*args)))
