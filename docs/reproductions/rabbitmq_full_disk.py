#!/usr/bin/env python3
"""A quorum queue of RabbitMQ loses confirmed messages if its disk is full for a moment.

usage: rabbitmq_full_disk.py    (needs rabbitmq-server and pika 1; exits with 0 if reproduced)

One node runs on a tmpfs, in namespaces of its own. It confirms 100 messages before a restart, and
100 after it. Another file fills the disk while one more message arrives. Then that file is removed,
and the node restarts again. The control does the same without filling the disk.
"""

import contextlib
import os
import subprocess
import sys
import time
import warnings

import pika
from loopback import Servers, temporary_servers, until
from pika.adapters.blocking_connection import BlockingChannel
from pika.exceptions import NackError

PORT = 5672
UNSHARE = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--mount-proc"]


def start(servers: Servers) -> BlockingChannel:
    home = servers.home
    log = home / f"{PORT}.log"
    log.write_text("")
    (home / "rabbitmq.conf").write_text("log.console = true\nlog.file = false\n")
    (home / "plugins").write_text("[].")
    servers.start(
        PORT, "env", f"HOME={home}", "RUNNING_UNDER_SYSTEMD=true",
        "RABBITMQ_NODENAME=rabbit@localhost", f"RABBITMQ_CONFIG_FILE={home}/rabbitmq.conf",
        f"RABBITMQ_MNESIA_BASE={home}/disk/db", f"RABBITMQ_LOG_BASE={home}/log",
        f"RABBITMQ_ENABLED_PLUGINS_FILE={home}/plugins", "rabbitmq-server",
    )
    until(lambda: "Server startup complete" in log.read_text())
    time.sleep(3)  # The queue recovers and elects its leader.
    return pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", PORT)).channel()


def publish_confirmed(channel: BlockingChannel) -> None:
    channel.queue_declare("queue", durable=True, arguments={"x-queue-type": "quorum"})
    channel.confirm_delivery()
    for _ in range(100):
        until(lambda: is_confirmed(channel))


def is_confirmed(channel: BlockingChannel) -> bool:
    try:
        channel.basic_publish("", "queue", bytes(1000))
    except NackError:
        return False
    return True


def messages_left(fills_disk: bool) -> int:
    with temporary_servers() as servers, contextlib.ExitStack() as cleanup:
        disk = servers.home / "disk"
        disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "none", disk], check=True)
        cleanup.callback(subprocess.run, ["umount", "--lazy", disk])

        # The restart gives the queue a segment file. A failure to create one would be noticed.
        publish_confirmed(start(servers))
        time.sleep(3)  # A queue that is killed just after its creation may not come back.
        servers.kill(PORT)
        channel = start(servers)
        publish_confirmed(channel)

        with open(disk / "other", "wb") as other:
            if fills_disk:
                space = os.statvfs(disk)
                os.posix_fallocate(other.fileno(), 0, space.f_bavail * space.f_frsize)
        channel.connection.channel().basic_publish("", "queue", bytes(10_000))
        time.sleep(2)
        (disk / "other").unlink()

        servers.kill(PORT)
        return int(start(servers).queue_declare("queue", passive=True).method.message_count)


if __name__ == "__main__":
    if os.getpid() != 1:
        os.execvp("unshare", [*UNSHARE, sys.executable, __file__])
    warnings.simplefilter("ignore", DeprecationWarning)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    print("control:", control := messages_left(False), "messages", flush=True)
    print("after a full disk:", left := messages_left(True), "messages; 200 were confirmed")
    sys.exit(0 if left < 200 <= control else 1)
