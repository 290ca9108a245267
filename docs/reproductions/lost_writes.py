"""The power fails after writes were acknowledged. How many of them can still be read?"""

import argparse
import http.client
import json
import socket
import time
from collections.abc import Callable
from functools import partial
from typing import Any, TypeVar

from machine import Machine, lose_power, run, wait_for

T = TypeVar("T")


def redis(machines: list[Machine], options: argparse.Namespace) -> str:
    def integer(command: str) -> str | None:
        with socket.create_connection((machine.address, 6379), timeout=5) as connection:
            connection.sendall(f"{command}\r\n".encode())
            reply = connection.makefile().readline()
            return reply[1:].strip() if reply.startswith(":") else None

    (machine,) = machines
    fsync = "always" if options.sync else "everysec"
    machine.commands = [["redis-server", "--appendonly", "yes", "--appendfsync", fsync]]
    machine.start()
    wait_for(partial(integer, "SCARD set"))
    written = write(machines, options, lambda number: integer(f"SADD set {number}"))
    power_cycle(machines)
    return lost(len(written), int(wait_for(partial(integer, "SCARD set"))))


def nats(machines: list[Machine], options: argparse.Namespace) -> str:
    start_stream(machines, options, "limits")
    written = write(machines, options, partial(publish, machines[0]))
    power_cycle(machines)
    return lost(len(written), count_messages(machines))


def nats_work_queue(machines: list[Machine], options: argparse.Namespace) -> str:
    start_stream(machines, options, "workqueue")
    written = write(machines, options, partial(publish, machines[0]))
    power_cycle(machines)
    return lost(len(written), count_messages(machines))


def nats_one_node(machines: list[Machine], options: argparse.Namespace) -> str:
    """n1 misses the writes, n2 loses its power, and n3 is down until those two have a leader."""
    n1, n2, n3 = machines
    start_stream(machines, options, "limits")
    n1.kill()
    wait_for(partial(stream_state, n2, [n2, n3]))
    written = write(machines, options, partial(publish, n2))
    n3.kill()
    power_cycle([n2])
    n1.start()
    wait_for(partial(stream_state, n2, [n1, n2]))
    n3.start()
    time.sleep(10)  # n3 has the writes, and gets time to rejoin
    return lost(len(written), count_messages(machines))


def start_stream(machines: list[Machine], options: argparse.Namespace, retention: str) -> None:
    routes = ",".join(f"nats://{machine.address}:6222" for machine in machines)
    sync = "sync_interval: always" if options.sync else ""
    for machine in machines:
        config = machine.file("nats.conf", f'jetstream {{\nstore_dir: "{machine.data}"\n{sync}\n}}')
        machine.commands = [[
            "nats-server", f"--server_name=n{machine.number}", f"--addr={machine.address}",
            "--cluster_name=test", f"--cluster=nats://{machine.address}:6222",
            f"--routes={routes}", f"--config={config}",
        ]]
        machine.start()
    stream = {"name": "s", "subjects": ["s"], "num_replicas": 3, "retention": retention}
    wait_for(partial(nats_request, machines[0], "$JS.API.STREAM.CREATE.s", json.dumps(stream)))
    wait_for(partial(stream_state, machines[0], machines))


def publish(machine: Machine, number: int) -> Any:
    return nats_request(machine, "s", str(number))


def count_messages(machines: list[Machine]) -> int:
    """A new leader reports its state before it has applied its log, so a write comes first."""
    return int(wait_for(partial(publish, machines[0], -1))["seq"]) - 1


def stream_state(machine: Machine, members: list[Machine]) -> Any:
    """Returns the state of the stream once one of the members leads and the others follow."""
    info = nats_request(machine, "$JS.API.STREAM.INFO.s", "") or {}
    cluster = info.get("cluster", {})
    current = {replica["name"] for replica in cluster.get("replicas", []) if replica["current"]}
    names = {f"n{member.number}" for member in members}
    leader = cluster.get("leader")
    return info["state"] if leader in names and names <= current | {leader} else None


def nats_request(machine: Machine, subject: str, body: str) -> Any:
    """Returns the reply, or None if it is an error."""
    inbox = f"inbox.{time.monotonic_ns()}"
    with socket.create_connection((machine.address, 4222), timeout=3) as connection:
        request = f"SUB {inbox} 1\r\nPUB {subject} {inbox} {len(body)}\r\n{body}\r\n"
        connection.sendall(('CONNECT {"verbose":false}\r\n' + request).encode())
        lines = connection.makefile()
        for line in lines:
            if line.startswith("MSG"):
                reply = json.loads(lines.readline())
                return None if "error" in reply else reply
    return None


def seaweedfs(machines: list[Machine], options: argparse.Namespace) -> str:
    """Asks each volume server itself, so that no answer depends on what the master knows."""
    master = f"{machines[0].address}:9333"

    def upload(number: int) -> str | None:
        place = json.loads(ask(master, "GET", "/dir/assign?replication=010")[1])
        if "fid" not in place:
            return None
        status, _ = ask(place["url"], "PUT", f"/{place['fid']}?fsync=true", str(number))
        return str(place["fid"]) if status == 201 else None

    def stored(file: str) -> bool:
        statuses = {ask(f"{m.address}:8080", "GET", f"/{file}")[0] for m in machines}
        if not statuses <= {200, 404}:
            raise OSError(f"{file}: {statuses}")
        return 200 in statuses

    def count() -> int:
        wait_for(lambda: all(map(stored, old)))  # the control: files from before the sync
        return sum(map(stored, written))

    for machine in machines:
        machine.commands = [[
            "weed", "volume", f"-ip={machine.address}", "-dir=.", f"-master={master}",
            f"-rack=r{machine.number}", "-max=50", "-readMode=local",
        ]]
    machines[0].commands.append([
        "weed", "master", f"-ip={machines[0].address}", "-mdir=.", "-peers=none",
        "-volumeSizeLimitMB=64",
    ])
    for machine in machines:
        machine.start()
    old = [wait_for(partial(upload, -number)) for number in range(1, 31)]
    written = write(machines, options, upload)
    power_cycle(machines)
    present = count()
    for machine in machines:
        machine.kill()
        run("weed", "fix", "-ignoreError", machine.data)  # a copy of a new volume can be empty
        machine.start()
    return f"{lost(len(written), present)}, {count()} after `weed fix`"


def ask(address: str, method: str, path: str, body: str | None = None) -> tuple[int, bytes]:
    connection = http.client.HTTPConnection(address, timeout=10)
    try:
        connection.request(method, path, body)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def write(
    machines: list[Machine], options: argparse.Namespace, attempt: Callable[[int], T | None]
) -> list[T]:
    """Syncs the disks, so that only these writes are at risk. Returns their acknowledgements."""
    for machine in machines:
        machine.sync()
    acknowledged: list[T] = []
    end = time.monotonic() + options.seconds
    while time.monotonic() < end:
        time.sleep(0.02)
        acknowledged.append(wait_for(partial(attempt, len(acknowledged))))
    return acknowledged


def power_cycle(machines: list[Machine]) -> None:
    lose_power(machines)
    for machine in machines:
        machine.start()


def lost(acknowledged: int, present: int) -> str:
    return f"{acknowledged} writes acknowledged, {present} present afterwards"
