"""Removes a server from JetStream: remove.py ADDRESS NAME. Asks the node at the address, and fails
unless the server is no member afterwards."""

import hashlib
import json
import socket
import string
import sys

NO_MEMBER = 10044  # Also if an earlier request, whose answer was lost, has removed it.
DIGITS = string.digits + string.ascii_uppercase + string.ascii_lowercase


def remove(server: str) -> str:
    # A node that has restarted knows a dead server by the hash of its name only.
    digest = hashlib.sha256(server.encode()).digest()[:8]
    request = json.dumps({"peer_id": "".join(DIGITS[byte % len(DIGITS)] for byte in digest)})
    node.write(f"SUB gone.{server} {server}\r\n".encode())
    node.write(f"PUB $JS.API.SERVER.REMOVE gone.{server} {len(request)}\r\n{request}\r\n".encode())
    node.flush()
    if not any(line.startswith(f"MSG gone.{server} ".encode()) for line in node):
        sys.exit("no answer")
    answer = json.loads(node.readline())
    if answer.get("success"):
        return f"{server} removed"
    if answer["error"]["err_code"] != NO_MEMBER:
        sys.exit(answer["error"]["description"])
    return f"{server} is no member"


address, name = sys.argv[1:]
try:
    node = socket.create_connection((address, 4222)).makefile("rwb")
    node.write(b'CONNECT {"verbose":false,"user":"operator","pass":"trial"}\r\n')
    print(remove(name))
except OSError as failure:
    sys.exit(str(failure))
