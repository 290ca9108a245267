"""A mock of three replicas with two unrelated bugs: two_outages.py NUMBER INCARNATION.

The lowest member leads while there are two. After a restart, n2 does not join until n1 runs, and n3
not until n2 runs. Each complains in its own words. Locks in the run's /tmp show who is there.
"""

import fcntl
import http.server
import os
import sys
import threading
import time

ME, INCARNATION = int(sys.argv[1]), int(sys.argv[2])
COMPLAINTS = {2: "the lease of n1 has not been released", 3: "the list of peers is empty"}
held = set()


def hold(name):
    fcntl.lockf(os.open(f"/tmp/{name}{ME}", os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX)
    held.add(name)


def holders(name):
    found = [ME] if name in held else []
    for other in {1, 2, 3} - {ME}:
        with open(f"/tmp/{name}{other}", "a+") as file:
            try:
                fcntl.lockf(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except OSError:
                found.append(other)
    return sorted(found)


def work():
    while True:
        print(f"{time.time():.3f} heartbeat", flush=True)
        if INCARNATION > 1 and ME > 1 and "member" not in held and ME - 1 not in holders("runs"):
            print(f"{time.time():.3f} cannot join: {COMPLAINTS[ME]}", flush=True)
        elif "member" not in held:
            hold("member")
        time.sleep(0.1)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_POST(self):
        members = holders("member")
        status, body = (200, b"[]") if len(members) > 1 and members[0] == ME else (421, b"")
        if status == 200 and self.path != "/leads":
            with open("/tmp/elements", "a+") as file:
                file.write("" if self.path == "/read" else self.path[1:] + " ")
                file.seek(0)
                body = f"[{','.join(file.read().split())}]".encode()
        self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))


hold("runs")
threading.Thread(target=work, daemon=True).start()
http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
