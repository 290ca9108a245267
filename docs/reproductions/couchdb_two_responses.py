"""CouchDB sends two responses to one request if another node fails during `_all_docs`.

usage: couchdb_two_responses.py COUCHDB_HOME    (the directory with bin/couchdb and
etc/default.ini; exits with 0 if reproduced)
"""

import json
import os
import re
import socket
import sys
import time
from base64 import b64encode
from contextlib import suppress
from pathlib import Path

from loopback import Servers, free_ports, is_listening, request, temporary_servers, until

HOME = Path(sys.argv[1])
ADMIN = "Basic " + b64encode(b"admin:admin").decode()
HEADERS = {"Authorization": ADMIN, "Content-Type": "application/json"}
# The node skips all rows, so it has sent nothing yet when the other one fails.
QUERY = "/db/_all_docs?include_docs=true&skip=1000000"


def start(servers: Servers, name: str, port: int) -> None:
    home = servers.home / name
    home.mkdir()
    (home / "vm.args").write_text(
        f"-name {name}@127.0.0.1\n-setcookie test\n-start_epmd false\n"
        "-kernel inet_dist_use_interface {127,0,0,1}\n+Bd -noinput +sbwt none\n"
    )
    (home / "local.ini").write_text(
        f"[couchdb]\ndatabase_dir = {home}\nview_index_dir = {home}\n"
        "[cluster]\nseedlist = a@127.0.0.1,b@127.0.0.1\n"
        f"[chttpd]\nport = {port}\n[admins]\nadmin = admin\n"
    )
    arguments = f"COUCHDB_ARGS_FILE={home}/vm.args"
    settings = f"COUCHDB_INI_FILES={HOME}/etc/default.ini {home}/local.ini"
    servers.start(port, "env", f"HOME={home}", arguments, settings, f"{HOME}/bin/couchdb")


def is_joined(port: int) -> bool:
    status, body = request(port, "GET", "/_membership", headers=HEADERS)
    return status == 200 and all(len(nodes) == 2 for nodes in json.loads(body).values())


def send(connection: socket.socket, path: str) -> None:
    connection.sendall(f"GET {path} HTTP/1.1\r\nHost: a\r\nAuthorization: {ADMIN}\r\n\r\n".encode())


def statuses(connection: socket.socket) -> list[str]:
    """Returns the status of each response that comes before five seconds of silence."""
    received = b""
    with suppress(TimeoutError):
        while data := connection.recv(1 << 16):
            received += data
    return re.findall(r"HTTP/1\.1 (\d+)", received.decode())


epmd, a, b = free_ports(3)
os.environ["ERL_EPMD_PORT"] = str(epmd)
with temporary_servers() as servers:
    servers.start(epmd, str(next(HOME.glob("erts-*/bin/epmd"))), "-address", "127.0.0.1")
    until(lambda: is_listening(epmd))
    start(servers, "a", a)
    start(servers, "b", b)
    until(lambda: is_joined(a) and is_joined(b))

    # Each node has one of the two shards.
    until(lambda: request(a, "PUT", "/db?n=1&q=2", headers=HEADERS)[0] in (201, 412))
    documents = json.dumps({"docs": [{}] * 1000})
    for _ in range(20):
        request(a, "POST", "/db/_bulk_docs", documents, HEADERS)
    began = time.monotonic()
    print("without a fault:", request(a, "GET", QUERY, headers=HEADERS)[0])
    duration = time.monotonic() - began

    with socket.create_connection(("127.0.0.1", a), timeout=5) as connection:
        send(connection, QUERY)
        time.sleep(duration / 4)
        servers.kill(b)
        responses = statuses(connection)
        print("the responses to one request:", *responses)
        send(connection, "/")
        print("the connection then still serves:", *statuses(connection))
sys.exit(0 if len(responses) == 2 else 1)
