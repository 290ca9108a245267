"""Removes a server from JetStream: remove.py ADDRESS NAME. Prints the answer of the node at the
address, and fails unless the server is no member now."""

import hashlib
import json
import socket
import string
import sys

NO_MEMBER = 10044  # An earlier request, whose answer was lost, has removed it.
DIGITS = string.digits + string.ascii_uppercase + string.ascii_lowercase

address, name = sys.argv[1:]
# A node that has restarted knows a dead server by the hash of its name only.
peer = "".join(DIGITS[byte % len(DIGITS)] for byte in hashlib.sha256(name.encode()).digest()[:8])
login = json.dumps({"verbose": False, "user": "operator", "pass": "trial"})
request = json.dumps({"peer_id": peer})
node = socket.create_connection((address, 4222)).makefile("rwb")
node.write(f"CONNECT {login}\r\nSUB removed.{name} 1\r\n".encode())
node.write(f"PUB $JS.API.SERVER.REMOVE removed.{name} {len(request)}\r\n{request}\r\n".encode())
node.flush()
for line in node:
    if line.startswith(b"MSG"):
        answer = json.loads(node.readline())
        print(answer.get("error", "removed"))
        sys.exit(0 if answer.get("success") or answer["error"]["err_code"] == NO_MEMBER else 1)
sys.exit("no answer")
