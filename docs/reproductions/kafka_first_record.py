#!/usr/bin/env python3
"""Kafka loses the first record of an idempotent producer, and librdkafka reports it as delivered.

    kafka_first_record.py KAFKA_HOME

Needs `pip install confluent-kafka`. Two brokers run on loopback. A proxy changes no byte: it only
delays the second Produce request until a follower is back in sync. A loss gives exit code 1.
"""

import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

HOST = "127.0.0.1"
JAVA = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{sys.argv[1]}/libs/*"]
proxy, *reserved = (socket.create_server((HOST, 0)) for _ in range(5))
PROXY, OUTER, CONTROLLER, *INNER = (it.getsockname()[1] for it in (proxy, *reserved))
COMMON = f"""controller.quorum.voters=1@{HOST}:{CONTROLLER}
controller.listener.names=CONTROLLER
inter.broker.listener.name=INNER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,INNER:PLAINTEXT,OUTER:PLAINTEXT
min.insync.replicas=2
replica.lag.time.max.ms=3000
broker.session.timeout.ms=4000
broker.heartbeat.interval.ms=500
log.cleaner.enable=false
"""
LEADER = f"""process.roles=broker,controller
listeners=INNER://{HOST}:{INNER[0]},OUTER://{HOST}:{OUTER},CONTROLLER://{HOST}:{CONTROLLER}
advertised.listeners=INNER://{HOST}:{INNER[0]},OUTER://{HOST}:{PROXY}
"""
FOLLOWER = f"process.roles=broker\nlisteners=INNER://{HOST}:{INNER[1]}\n"
DIRECT = {"bootstrap.servers": f"{HOST}:{INNER[0]}", "log_level": 0}
second_is_held, may_pass = threading.Event(), threading.Event()


def start(stack, number, settings):
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    file = folder / "server.properties"
    file.write_text(f"{COMMON}{settings}node.id={number}\nlog.dirs={folder}/data\n")
    tool = ["kafka.tools.StorageTool", "format", "-t", "ZmF1bHRsaW5lLWthZmthAA", "-c", file]
    subprocess.run([*JAVA, *tool], check=True, stdout=subprocess.DEVNULL)
    broker = subprocess.Popen([*JAVA, "kafka.Kafka", file], stdout=subprocess.DEVNULL)
    stack.enter_context(broker)
    stack.callback(broker.kill)
    return broker


def forward(source, sink, has_requests):
    frames, produced = source.makefile("rb"), 0
    with suppress(OSError):
        while length := frames.read(4):
            frame = frames.read(int.from_bytes(length, "big"))
            produced += has_requests and frame[:2] == b"\0\0"
            if produced == 2:
                second_is_held.set()
                may_pass.wait()
            sink.sendall(length + frame)


def serve():
    while True:
        client, broker = proxy.accept()[0], socket.create_connection((HOST, OUTER))
        for ends in (client, broker, True), (broker, client, False):
            threading.Thread(target=forward, args=ends, daemon=True).start()


def await_in_sync(topic, count):
    # A new client asks the leader, and not the stopped follower.
    while True:
        partitions = AdminClient(DIRECT).list_topics(topic).topics[topic].partitions
        if partitions and len(partitions[0].isrs) == count:
            return time.sleep(1)
        time.sleep(0.5)


def loses_a_record(admin, follower, in_flight):
    topic, delivered = f"in-flight-{in_flight}", []
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1, 2]])])[topic].result()
    await_in_sync(topic, 2)
    follower.send_signal(signal.SIGSTOP)
    await_in_sync(topic, 1)
    second_is_held.clear()
    may_pass.clear()
    safe = {"acks": "all", "enable.idempotence": True, "max.in.flight": in_flight}
    producer = Producer({"bootstrap.servers": f"{HOST}:{PROXY}", "batch.num.messages": 1, **safe})
    for value in "a", "b":
        producer.produce(topic, value, on_delivery=lambda *report: delivered.append(report))
    second_is_held.wait()
    time.sleep(1)
    follower.send_signal(signal.SIGCONT)
    await_in_sync(topic, 2)
    may_pass.set()
    producer.flush()
    consumer = Consumer({**DIRECT, "group.id": "g", "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    stored = []
    while not (message := consumer.poll()).error():
        stored.append(message.value())
    acknowledged = [message.value() for error, message in delivered if not error]
    print(f"max.in.flight={in_flight}: delivered {acknowledged}, stored {stored}", flush=True)
    return not set(acknowledged) <= set(stored)


def main():
    for port in reserved:
        port.close()
    with ExitStack() as stack:
        _, follower = start(stack, 1, LEADER), start(stack, 2, FOLLOWER)
        threading.Thread(target=serve, daemon=True).start()
        admin = AdminClient(DIRECT)
        while len(admin.list_topics().brokers) < 2:
            time.sleep(0.5)
        losses = [loses_a_record(admin, follower, in_flight) for in_flight in (5, 1)]
    sys.exit(any(losses))


main()
