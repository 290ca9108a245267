"""A Vault node that is unsealed twice while it joins stays active after it loses the leadership.

usage: vault_second_unseal.py    (exits with 0 if reproduced)

The only fault is SIGSTOP. The control sends one unseal request to each node.
"""

import json
import sys
import time
from signal import SIGCONT, SIGSTOP
from typing import Any

from loopback import Servers, free_ports, request, temporary_servers, until

CONFIGURATION = """
disable_mlock = true
api_addr = "http://127.0.0.1:{port}"
cluster_addr = "https://127.0.0.1:{peer_port}"
listener "tcp" {{
  address = "127.0.0.1:{port}"
  cluster_address = "127.0.0.1:{peer_port}"
  tls_disable = true
}}
storage "raft" {{
  path = "{port}"
  performance_multiplier = 1
  retry_join {{ leader_api_addr = "http://127.0.0.1:{founder}" }}
}}
"""


class Cluster:
    def __init__(self, servers: Servers, unseals: int) -> None:
        ports = free_ports(6)
        self.nodes, self.token, founder = ports[:3], "", ports[0]
        for port, peer_port in zip(self.nodes, ports[3:]):
            (servers.home / str(port)).mkdir()
            text = CONFIGURATION.format(port=port, peer_port=peer_port, founder=founder)
            (servers.home / f"{port}.hcl").write_text(text)
            servers.start(port, "vault", "server", f"-config={port}.hcl")
        until(lambda: self.call(founder, "sys/seal-status")[0])
        init = self.call(founder, "sys/init", secret_shares=1, secret_threshold=1)[1]
        self.token = init["root_token"]
        for node in self.nodes:
            self.unseal(node, init["keys"][0], unseals)
        self.call(founder, "sys/mounts/kv", type="kv")
        until(lambda: self.voters() == 3)

    def call(self, node: int, path: str, **body: object) -> tuple[int, Any]:
        method, text = ("POST", json.dumps(body)) if body else ("GET", None)
        status, response = request(node, method, f"/v1/{path}", text, {"X-Vault-Token": self.token})
        return status, json.loads(response or "{}")

    def unseal(self, node: int, key: str, times: int) -> None:
        until(lambda: self.call(node, "sys/seal-status")[1].get("initialized"))
        for _ in range(times):
            self.call(node, "sys/unseal", key=key)
            time.sleep(0.25)
        until(lambda: self.call(node, "sys/health")[0] in (200, 429))

    def voters(self) -> int:
        raft = self.call(self.nodes[0], "sys/storage/raft/configuration")[1]
        return sum(server["voter"] for server in raft["data"]["config"]["servers"])

    def fail_over(self, servers: Servers, old: int, value: int) -> int:
        """Pauses the active node until another one has written the value, and returns that one."""
        servers.signal(old, SIGSTOP)
        others = [node for node in self.nodes if node != old]
        new = until(lambda: [it for it in others if self.call(it, "sys/health")[0] == 200])[0]
        until(lambda: self.call(new, "kv/a", value=value)[0] == 204)
        servers.signal(old, SIGCONT)
        return new


def read_from_deposed_node(unseals: int) -> object:
    with temporary_servers() as servers:
        cluster = Cluster(servers, unseals)
        joined = cluster.fail_over(servers, cluster.nodes[0], 1)
        until(lambda: cluster.call(cluster.nodes[0], "sys/health")[0] == 429)
        cluster.fail_over(servers, joined, 2)
        time.sleep(30)
        return until(lambda: cluster.call(joined, "kv/a")[1].get("data"))["value"]


if __name__ == "__main__":
    print("control: 30 s after a write of 2, a =", control := read_from_deposed_node(1), flush=True)
    print("with a second unseal request: a =", value := read_from_deposed_node(2))
    sys.exit(0 if (control, value) == (2, 1) else 1)
