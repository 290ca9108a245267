"""A watch of etcd returns events before its start revision, after its node installs a snapshot.

usage: etcd_old_watch_events.py [PROGRAM]    (exits with 0 if reproduced)

A follower has a watch that starts at a future revision. SIGSTOP pauses it during many writes, so it
needs a snapshot. In the control, the leader keeps its log, and the follower catches up from that.
"""

import json
import sys
import time
from base64 import b64encode
from contextlib import closing
from http.client import HTTPConnection, HTTPResponse
from signal import SIGCONT, SIGSTOP

from etcd_revoked_lease import call, leads
from loopback import Servers, free_ports, temporary_servers, until

KEY = b64encode(b"key").decode()
# More than the 512 messages that a leader sends to a paused follower, and that wait in its socket.
MISSED = 700
START = MISSED + 20
SHORT_LOG, LONG_LOG = 20, 10_000


def log_limits(entries: int) -> dict[str, int]:
    """No flag of 3.4 sets how many entries a leader keeps. The key depends on the version."""
    keys = ["SnapshotCatchUpEntries", "Experimental-Snapshot-Catch-Up-Entries"]
    return dict.fromkeys([*keys, "snapshot-catchup-entries", "snapshot-count"], entries)


def start(servers: Servers, program: str, entries: int) -> list[int]:
    ports = free_ports(6)
    peers = {node: f"http://127.0.0.1:{port}" for node, port in zip(ports[:3], ports[3:])}
    cluster = ",".join(f"{node}={peer}" for node, peer in peers.items())
    for node, peer in peers.items():
        url = f"http://127.0.0.1:{node}"
        settings = {
            "name": str(node), "initial-cluster": cluster, "logger": "zap",
            "listen-client-urls": url, "advertise-client-urls": url,
            "listen-peer-urls": peer, "initial-advertise-peer-urls": peer,
            "pre-vote": True, "enable-grpc-gateway": True, **log_limits(entries),
        }
        (servers.home / f"{node}.json").write_text(json.dumps(settings))
        servers.start(node, program, f"--config-file={node}.json")
    return list(peers)


def revision(node: int) -> int:
    return int(until(lambda: call(node, "kv/range", key=KEY))["header"]["revision"])


def write_up_to(node: int, last: int) -> None:
    while int(until(lambda: call(node, "kv/put", key=KEY))["header"]["revision"]) < last:
        pass


def open_watch(connection: HTTPConnection) -> HTTPResponse:
    body = {"create_request": {"key": KEY, "start_revision": START}}
    connection.request("POST", "/v3/watch", json.dumps(body))
    watch = connection.getresponse()
    assert json.loads(watch.readline())["result"]["created"]
    return watch


def first_event(watch: HTTPResponse) -> int:
    return int(json.loads(watch.readline())["result"]["events"][0]["kv"]["mod_revision"])


def first_revision(program: str, entries: int) -> int:
    with temporary_servers() as servers:
        nodes = start(servers, program, entries)
        leader = until(lambda: next(filter(leads, nodes), None))
        follower = next(node for node in nodes if node != leader)
        revision(follower)  # waits until it serves
        with closing(HTTPConnection("127.0.0.1", follower, timeout=20)) as connection:
            watch = open_watch(connection)
            servers.signal(follower, SIGSTOP)
            write_up_to(leader, MISSED)
            servers.signal(follower, SIGCONT)
            until(lambda: revision(follower) >= MISSED)
            time.sleep(1)  # after a snapshot, etcd takes up its watches again within 100 ms
            write_up_to(leader, START)
            installed = '"applied snapshot"' in (servers.home / f"{follower}.log").read_text()
            assert installed == (entries == SHORT_LOG), f"installed a snapshot: {installed}"
            return first_event(watch)


if __name__ == "__main__":
    program = sys.argv[1] if sys.argv[1:] else "etcd"
    print(f"the first event of a watch from revision {START}")
    print("control:", control := first_revision(program, LONG_LOG), flush=True)
    print("after a snapshot:", first := first_revision(program, SHORT_LOG))
    sys.exit(0 if first < START == control else 1)
