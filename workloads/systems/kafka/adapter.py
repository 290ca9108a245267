"""The client adapter for Kafka, on librdkafka: adapter.py BROKERS SETTINGS

SETTINGS is `with` of the system file, as JSON. Each key is a topic with one partition. Calls block
until Kafka responds, because Faultline ends an adapter that exceeds `clients.timeout`. An exception
ends it too, and in both cases the outcome is unknown.
"""

from __future__ import annotations

import json
import sys
import threading
import time
from functools import partial
from typing import Any

import client_settings
import confluent_kafka as kafka  # type: ignore

Body = dict[str, Any]
Entries = dict[str, list[list[int]]]

UNKNOWN, ABORTED = 13, 14
POLL_MAX = 500  # entries
POLL_WAIT = 0.1  # seconds
RECORD_KEYS = 8  # a compacted topic keeps the last record of each

BROKERS = {"bootstrap.servers": sys.argv[1]}
SETTINGS = json.loads(sys.argv[2])
PRODUCER = {**BROKERS, **client_settings.of_producer(SETTINGS["producer"])}
CONSUMER = {**BROKERS, **client_settings.of_consumer(SETTINGS["consumer"])}
output = threading.Lock()


class Failure(Exception):
    """The operation certainly had no effect."""


def reply(request: Body, fields: Body) -> None:
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], **fields}
    with output:
        print(json.dumps({"body": body}), flush=True)


def error(code: int, cause: object) -> Body:
    return {"type": "error", "code": code, "text": str(cause)}


def produce(producer: Any, key: str, value: int, on_delivery: Any) -> None:
    producer.produce(key, str(value), str(value % RECORD_KEYS), 0, on_delivery=on_delivery)


def offset_of(message: Any) -> int:
    """With acks=0 a producer learns no offset."""
    return -1 if message.offset() is None else message.offset()


def entry_of(message: Any) -> list[Any]:
    """A value that no client can have sent stays text, so that the run cannot pass."""
    text = (message.value() or b"").decode(errors="replace")
    return [message.offset(), int(text) if text.isdecimal() else text]


class Sender:
    """Sends outside transactions. It replies from a thread, so that sends can overlap."""

    def __init__(self) -> None:
        self.producer = kafka.Producer(PRODUCER)
        threading.Thread(target=self.deliver, daemon=True).start()

    def deliver(self) -> None:
        while True:
            self.producer.poll(1)

    def send(self, request: Body) -> None:
        def done(cause: Any, message: Any) -> None:
            # Even after a definite error, an earlier attempt may have succeeded.
            reply(request, error(UNKNOWN, cause.str()) if cause else {"offset": offset_of(message)})

        produce(self.producer, request["key"], request["msg"], done)


class Reader:
    """Polls from a given offset to the end of a topic."""

    def __init__(self) -> None:
        own = {"enable.partition.eof": True, "auto.offset.reset": "error", "fetch.wait.max.ms": 5}
        self.consumer = kafka.Consumer({**CONSUMER, **own, "enable.auto.commit": False})

    def poll(self, key: str, offset: int) -> list[list[int]]:
        # The second means that the log has become shorter than the offset.
        ends = (kafka.KafkaError._PARTITION_EOF, kafka.KafkaError._AUTO_OFFSET_RESET)
        self.consumer.assign([kafka.TopicPartition(key, 0, offset)])
        entries: list[list[int]] = []
        while len(entries) < POLL_MAX:
            message = self.consumer.poll()
            if not message.error():
                entries.append(entry_of(message))
            elif message.error().code() in ends:
                break
            else:
                raise kafka.KafkaException(message.error())
        self.consumer.unassign()
        return entries


class Session:
    """A consumer that keeps its own positions, alone or as a member of the group."""

    def __init__(self, is_subscribed: bool) -> None:
        self.consumer = kafka.Consumer(CONSUMER)
        self.is_subscribed = is_subscribed
        self.keys: list[str] = []
        # For each key that the current operation has polled: its first offset, and the next one.
        self.polled: dict[str, tuple[int, int]] = {}
        self.was_revoked = False

    def take(self, keys: list[str]) -> None:
        if self.is_subscribed:
            self.consumer.subscribe(keys, on_revoke=self.revoked)
        else:
            old = [kafka.TopicPartition(key, 0) for key in self.keys if key not in keys]
            new = [kafka.TopicPartition(key, 0, 0) for key in keys if key not in self.keys]
            self.consumer.incremental_unassign(old)
            self.consumer.incremental_assign(new)
        self.keys = keys
        self.reach_broker()

    def reach_broker(self) -> None:
        """A success must show that Kafka is up, although the library needs no broker for it."""
        self.consumer.list_topics(self.keys[0])

    def revoked(self, _: Any, partitions: list[Any]) -> None:
        for partition in partitions:
            self.was_revoked |= self.polled.pop(partition.topic, None) is not None

    def poll(self) -> Entries:
        entries: Entries = {}
        for _ in range(POLL_MAX):
            message = self.consumer.poll(0 if entries else POLL_WAIT)
            if message is None:
                break
            if message.error():
                raise Failure(message.error().str())
            key, offset = message.topic(), message.offset()
            entries.setdefault(key, []).append(entry_of(message))
            first, _ = self.polled.get(key, (offset, 0))
            self.polled[key] = (first, offset + 1)
        # The next owner of the key gets the same entries.
        if self.was_revoked:
            raise Failure("a rebalance took a key away that this operation had polled")
        if not entries:
            self.reach_broker()
        return entries

    def add_offsets(self, producer: Any) -> None:
        """Makes the progress of the group part of a transaction."""
        offsets = [kafka.TopicPartition(key, 0, end) for key, (_, end) in self.polled.items()]
        if self.is_subscribed and offsets:
            producer.send_offsets_to_transaction(offsets, self.consumer.consumer_group_metadata())

    def end_operation(self, has_failed: bool) -> None:
        """Kafka does not rewind a consumer after an abort, so every application must."""
        if has_failed:
            for key, (first, _) in self.polled.items():
                self.consumer.seek(kafka.TopicPartition(key, 0, first))
        self.polled, self.was_revoked = {}, False


class Transactions:
    """A transactional producer. After a crash its successor has the same ID, and fences it."""

    def __init__(self, name: str) -> None:
        self.settings = {**PRODUCER, "transactional.id": name}
        self.producer: Any = None

    def run(self, steps: list[list[Any]], aborts: bool, session: Session) -> None:
        """Adds the results to the steps."""
        try:
            self.execute(steps, session)
        except (kafka.KafkaException, Failure) as cause:
            self.abort()
            raise Failure(cause) from cause
        if aborts:
            self.abort()
        else:
            self.producer.commit_transaction()

    def execute(self, steps: list[list[Any]], session: Session) -> None:
        errors = []

        def done(step: list[Any], cause: Any, message: Any) -> None:
            step[2] = [offset_of(message), step[2]]
            if cause:
                errors.append(cause.str())

        if self.producer is None:
            self.producer = kafka.Producer(self.settings)
            self.producer.init_transactions()
        self.producer.begin_transaction()
        for step in steps:
            if step[0] == "send":
                produce(self.producer, step[1], step[2], partial(done, step))
            else:
                step.append(session.poll())
        self.producer.flush()
        if errors:
            raise Failure(errors[0])
        session.add_offsets(self.producer)
        time.sleep(SETTINGS["processing_ms"] / 1000)

    def abort(self) -> None:
        """No commit was requested, so the outcome is certain even if the abort fails."""
        try:
            if self.producer is not None:
                self.producer.abort_transaction()
        except kafka.KafkaException as cause:
            print(f"cannot abort: {cause}", file=sys.stderr, flush=True)
            self.producer = None


class Client:
    def __init__(self, name: str) -> None:
        self.sender, self.reader = Sender(), Reader()
        self.transactions = Transactions(name)
        self.session = Session(is_subscribed=False)
        # Otherwise the first operation has to connect, and may time out after every restart.
        self.sender.producer.list_topics()
        self.reader.consumer.list_topics()

    def handle(self, request: Body) -> None:
        if request["type"] == "send":
            return self.sender.send(request)
        try:
            fields, has_failed = self.perform(request), request.get("abort", False)
        except Failure as cause:
            fields, has_failed = error(ABORTED, cause), True
        self.session.end_operation(has_failed)
        return reply(request, fields)

    def perform(self, request: Body) -> Body:
        kind = request["type"]
        if kind in ("assign", "subscribe"):
            if self.session.is_subscribed != (kind == "subscribe"):
                self.session.consumer.close()
                self.session = Session(kind == "subscribe")
            self.session.take(request["keys"])
            return {}
        if kind == "txn":
            self.transactions.run(request["txn"], request["abort"], self.session)
            return {"txn": request["txn"]}
        if kind == "poll" and "offsets" in request:
            starts = request["offsets"].items()
            return {"msgs": {key: self.reader.poll(key, offset) for key, offset in starts}}
        if kind == "poll":
            return {"msgs": self.session.poll()}
        # A rebalance often refuses a commit, which is no reason to leave the group.
        try:
            if kind == "commit_offsets":
                return self.commit(request["offsets"])
            return self.committed(request["keys"])
        except kafka.KafkaException as cause:
            return error(UNKNOWN, cause.args[0].str())

    # Faultline commits the offset of the last entry, and Kafka that of the next one.

    def commit(self, offsets: dict[str, int]) -> Body:
        following = [kafka.TopicPartition(key, 0, last + 1) for key, last in offsets.items()]
        without_errors(self.session.consumer.commit(offsets=following, asynchronous=False))
        return {}

    def committed(self, keys: list[str]) -> Body:
        found = self.session.consumer.committed([kafka.TopicPartition(key, 0) for key in keys])
        known = [partition for partition in without_errors(found) if partition.offset > 0]
        return {"offsets": {partition.topic: partition.offset - 1 for partition in known}}


def without_errors(partitions: list[Any]) -> list[Any]:
    for partition in partitions:
        if partition.error:
            raise kafka.KafkaException(partition.error)
    return partitions


def main() -> None:
    requests = (json.loads(line)["body"] for line in sys.stdin)
    init = next(requests)
    client = Client(init["node_id"])
    reply(init, {})
    for request in requests:
        client.handle(request)


main()
