"""MinIO accepts a PUT whose condition is false, while its nodes restart one at a time.

usage: minio_ignored_condition.py    (exits with 0 if reproduced)

Objects are overwritten but never deleted. So `If-None-Match: *` and `If-Match` with a made-up ETag
must fail, and a GET must not return NoSuchKey. The control kills no node.
"""

import json
import os
import random
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from loopback import Servers, free_ports, request, temporary_servers, until

# In a container, MinIO refuses 127.0.0.1 for drives. So the script has its own network namespace.
ADDRESS = "192.0.2.1"
ROUNDS = 16
OBJECTS = [f"/bucket/{number}" for number in range(6)]
CONDITIONS = {"If-None-Match": "*", "If-Match": '"0123456789abcdef0123456789abcdef"'}
RULE = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::bucket/*"}


def start(servers: Servers, node: int, nodes: list[int]) -> None:
    drives = [f"http://{ADDRESS}:{it}{servers.home}/{it}" for it in nodes]
    servers.start(node, "minio", "server", f"--address=:{node}", "--certs-dir=.", *drives)


def are_healthy(nodes: list[int]) -> bool:
    return all(request(node, "GET", "/minio/health/cluster")[0] == 200 for node in nodes)


def signed_put(node: int, path: str, body: str) -> bool:
    return 0 == subprocess.call([
        "curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-X", "PUT",
        "-u", "minioadmin:minioadmin", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
        "-d", body, f"http://127.0.0.1:{node}{path}",
    ])


def fill(node: int) -> None:
    policy = json.dumps({"Version": "2012-10-17", "Statement": [RULE]})
    until(lambda: signed_put(node, "/bucket", ""))
    until(lambda: signed_put(node, "/bucket?policy=", policy))
    until(lambda: all(request(node, "PUT", path, "0")[0] == 200 for path in OBJECTS))


def client(node: int, stop: Event) -> Counter[str]:
    seen: Counter[str] = Counter()
    while not stop.wait(0.05):
        path, value = random.choice(OBJECTS), str(random.random())
        seen["NoSuchKey"] += "NoSuchKey" in request(node, "GET", path)[1]
        for name, tag in CONDITIONS.items():
            status = request(node, "PUT", path, value, {name: tag})[0]
            seen[name] += status == 200
            seen["rightly refused"] += status == 412
        request(node, "PUT", path, value)
    return seen


def responses(kills: bool) -> Counter[str]:
    nodes, stop = free_ports(4), Event()
    with temporary_servers() as servers, ThreadPoolExecutor(8) as pool:
        for node in nodes:
            start(servers, node, nodes)
        until(lambda: are_healthy(nodes))
        fill(nodes[0])
        clients = [pool.submit(client, node, stop) for node in nodes * 2]
        try:
            for node in nodes * (ROUNDS // len(nodes)):
                if kills:
                    servers.kill(node)
                    time.sleep(2)
                    start(servers, node, nodes)
                    until(lambda: are_healthy(nodes))
                time.sleep(2)
        finally:
            stop.set()
        return sum((it.result() for it in clients), Counter[str]())


if __name__ == "__main__":
    if "--inside" not in sys.argv:
        script = f'ip link set lo up && ip address add {ADDRESS} dev lo && exec "$@" --inside'
        os.execlp("unshare", "unshare", "-rn", "sh", "-c", script, "sh", sys.executable, __file__)
    os.environ.update(MINIO_CI_CD="on", MINIO_BROWSER="off", MINIO_UPDATE="off")
    print("control:", control := dict(responses(False)), flush=True)
    print("with kills:", seen := dict(responses(True)))
    sys.exit(0 if list(control) == ["rightly refused"] and seen.keys() & CONDITIONS else 1)
