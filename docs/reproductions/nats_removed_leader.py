"""NATS 2.15.1 serves no read after the leader of the metadata and of a stream has been removed.

usage: nats_removed_leader.py [NATS_SERVER]    (exits with 0 if reproduced)

One control removes a follower instead, and the other stops the removed leader.
"""

import json
import socket
import sys
import time
import uuid
from typing import Any

from loopback import Servers, free_ports, temporary_servers, until

PROGRAM = sys.argv[1] if len(sys.argv) > 1 else "nats-server"
OPERATOR = {"user": "operator", "pass": "trial"}
READS = 20


def ask(port: int, subject: str, request: object, login: dict[str, str] | None = None) -> Any:
    """Returns the first response, as a client library does, or an error."""
    inbox, payload = uuid.uuid4().hex, json.dumps(request)
    options = json.dumps({"verbose": False, **(login or {})})
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
            connection.sendall(
                f"CONNECT {options}\r\nSUB {inbox} 1\r\n"
                f"PUB {subject} {inbox} {len(payload)}\r\n{payload}\r\n".encode()
            )
            lines = connection.makefile("rb")
            next(line for line in lines if line.startswith(b"MSG "))
            return json.loads(lines.readline())
    except (OSError, StopIteration):
        return {"error": "no response"}


def start(servers: Servers) -> dict[str, int]:
    """Starts five servers, and returns their ports by name."""
    ports = free_ports(10)
    routes = ",".join(f"nats://127.0.0.1:{port}" for port in ports[5:])
    for port, route in zip(ports[:5], ports[5:], strict=True):
        (servers.home / f"{port}.conf").write_text(
            f'server_name: n{port}\nlisten: "127.0.0.1:{port}"\n'
            f'jetstream {{ store_dir: "{servers.home}/{port}" }}\n'
            "accounts { $SYS { users: [{ user: operator, password: trial }] } }\n"
        )
        cluster = ["--cluster_name=trial", f"--cluster=nats://127.0.0.1:{route}"]
        servers.start(port, PROGRAM, f"--config={port}.conf", *cluster, f"--routes={routes}")
    return {f"n{port}": port for port in ports[:5]}


def lead_both(port: int) -> str | None:
    """Returns the leader of the stream if it also leads the metadata, and else asks for that."""
    leader = ask(port, "$JS.API.STREAM.INFO.KV", {}).get("cluster", {}).get("leader")
    status = ask(port, "$SYS.REQ.SERVER.PING.JSZ", {}, OPERATOR)
    if status.get("data", {}).get("meta_cluster", {}).get("leader") == leader:
        return leader
    ask(port, "$JS.API.META.LEADER.STEPDOWN", {"placement": {"preferred": leader}}, OPERATOR)
    time.sleep(2)
    return None


def failed_reads(removes_leader: bool, stops_it: bool) -> int:
    with temporary_servers() as servers:
        ports = start(servers)
        first = next(iter(ports.values()))
        stream = {"name": "KV", "subjects": ["kv.*"], "num_replicas": 3}
        until(lambda: "error" not in ask(first, "$JS.API.STREAM.CREATE.KV", stream))
        until(lambda: "error" not in ask(first, "kv.x", 1))

        leader = until(lambda: lead_both(first))
        victim = leader if removes_leader else next(name for name in ports if name != leader)
        other = next(port for name, port in ports.items() if name != victim)
        ask(other, "$JS.API.SERVER.REMOVE", {"peer": victim}, OPERATOR)
        if stops_it:
            time.sleep(2)
            servers.kill(ports[victim])
        time.sleep(20)

        until(lambda: "error" not in ask(other, "kv.x", 2))
        read = {"last_by_subj": "kv.x"}
        return sum("error" in ask(other, "$JS.API.STREAM.MSG.GET.KV", read) for _ in range(READS))


if __name__ == "__main__":
    failures = []
    for removes_leader, stops_it in [(True, False), (False, False), (True, True)]:
        failures.append(failed_reads(removes_leader, stops_it))
        print(f"{removes_leader=}, {stops_it=}: {failures[-1]} of {READS} reads fail", flush=True)
    sys.exit(0 if failures == [READS, 0, 0] else 1)
