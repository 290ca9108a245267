"""A deposed etcd leader revokes a lease that the new leader has just renewed.

usage: etcd_revoked_lease.py    (exits with 0 if reproduced)

SIGSTOP pauses the leader for longer than the TTL. What it does next is a race, so there are several
attempts. The control pauses a follower.
"""

import json
import sys
import time
from itertools import cycle
from signal import SIGCONT, SIGSTOP
from typing import Any

from loopback import Servers, free_ports, request, temporary_servers, until

TTL = 5
ATTEMPTS = 8
# etcd revokes a few leases at a time. The first requests are often lost, and time out after 7 s.
LEASES = 40
WATCH = 9


def call(node: int, path: str, **body: object) -> Any:
    status, text = request(node, "POST", f"/v3/{path}", json.dumps(body), timeout=1)
    return json.loads(text) if status == 200 else {}


def start(servers: Servers) -> list[int]:
    ports = free_ports(6)
    peers = {node: f"http://127.0.0.1:{port}" for node, port in zip(ports[:3], ports[3:])}
    cluster = ",".join(f"{node}={peer}" for node, peer in peers.items())
    for node, peer in peers.items():
        url = f"http://127.0.0.1:{node}"
        servers.start(
            node, "etcd", f"--name={node}", f"--initial-cluster={cluster}",
            f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
            f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
        )
    return list(peers)


def leads(node: int) -> bool:
    status = call(node, "maintenance/status")
    return bool(status) and status.get("leader") == status["header"]["member_id"]


def loses_a_lease(node: int, renewed: dict[str, float], seconds: int) -> bool:
    """Renews leases in turn. Returns whether one is gone within the TTL of its last renewal."""
    leases, end = cycle(renewed), time.monotonic() + seconds
    while (sent := time.monotonic()) < end:
        lease = next(leases)
        result = call(node, "lease/keepalive", ID=lease).get("result", {})
        if "TTL" in result:
            renewed[lease] = sent
        elif result and time.monotonic() < renewed[lease] + TTL:
            return True
        time.sleep(0.02)
    return False


def ends_early(servers: Servers, nodes: list[int], pauses_leader: bool) -> bool:
    leader = until(lambda: next(filter(leads, nodes), None))
    follower, other = (node for node in nodes if node != leader)
    paused = leader if pauses_leader else follower
    leases = [until(lambda: call(other, "lease/grant", TTL=TTL))["ID"] for _ in range(LEASES)]
    renewed = dict.fromkeys(leases, 0.0)
    servers.signal(paused, SIGSTOP)
    loses_a_lease(other, renewed, TTL + 1)
    servers.signal(paused, SIGCONT)
    return loses_a_lease(other, renewed, WATCH)


def early_ends(pauses_leader: bool) -> int:
    with temporary_servers() as servers:
        nodes = start(servers)
        return sum(ends_early(servers, nodes, pauses_leader) for _ in range(ATTEMPTS))


if __name__ == "__main__":
    print("control:", control := early_ends(False), f"of {ATTEMPTS} pauses end a lease", flush=True)
    print("with a paused leader:", count := early_ends(True))
    sys.exit(0 if count and not control else 1)
