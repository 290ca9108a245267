"""A mock of a replicated store with one liveness bug. Its nodes share the run's private /tmp.

The lowest-numbered member leads, and serves while two members run. The bug: a restarted node
becomes a member again only once all three run. So two healthy nodes may not serve.
"""

import fcntl
import http.server
import json
import os
import sys
import threading
import time
from pathlib import Path

me, address, incarnation = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
os.makedirs("/tmp/mock", exist_ok=True)


def hold(name):
    fcntl.lockf(os.open(f"/tmp/mock/{name}{me}", os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX)
    held.add(name)


def holders(name):
    found = [me] if name in held else []
    for other in {1, 2, 3} - {me}:
        fd = os.open(f"/tmp/mock/{name}{other}", os.O_RDWR | os.O_CREAT)
        try:
            fcntl.lockf(fd, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError:
            found.append(other)
        os.close(fd)
    return sorted(found)


def join():
    while incarnation > 1 and len(holders("runs")) < 3:
        time.sleep(0.1)
    hold("member")


def replace(path, text):
    temporary = f"{path}.{me}.{threading.get_ident()}"
    with open(temporary, "w") as file:
        file.write(text)
    os.rename(temporary, path)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def do_POST(self):
        verb, *rest = self.path[1:].split("/")
        members, status, result = holders("member"), 200, None
        leads = len(members) >= 2 and members[0] == me
        if verb == "status":
            result = leads
        elif not leads:
            status = 421
        elif verb == "write":
            replace("/tmp/mock/" + rest[0], rest[1])
        elif os.path.exists("/tmp/mock/" + rest[0]):
            result = int(Path("/tmp/mock", rest[0]).read_text())
        body = json.dumps({"result": result}).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


held = set()
hold("runs")
threading.Thread(target=join, daemon=True).start()
server = http.server.ThreadingHTTPServer((address, 8000), Handler)
server.handle_error = lambda *_: None
server.serve_forever()
