"""A durable counter. `relapse.py DATA DEFECT MARKER` has one of these defects:

overflow: after a restart it rejects every write, with a word that the reference node uses too.
spin: after a restart it rejects every request, while three workers spin on one CPU.
segfault: it dereferences a null pointer when a write fails.
cold: it rejects every write in the first run, which creates MARKER.
sluggish: it writes slowly in the first run.
"""

import ctypes
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

path, defect, marker = Path(sys.argv[1], "adds"), sys.argv[2], Path(sys.argv[3])
is_broken = not marker.exists() if defect in ("cold", "sluggish") else path.exists()
marker.touch()
log = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
for _ in range(3 if is_broken and defect == "spin" else 0):
    if os.fork() == 0:
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
        os.nice(19)
        while True:
            pass


class Handler(BaseHTTPRequestHandler):
    def reply(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self) -> None:
        status = 503 if is_broken and defect == "spin" else 200
        self.reply(status, str(sum(map(int, path.read_text().split()))))

    def do_POST(self) -> None:
        amount = self.rfile.read(int(self.headers["Content-Length"]))
        if is_broken and defect == "sluggish":
            time.sleep(0.4)
        elif is_broken:
            self.reply(503, "overflow")
            return
        try:
            os.write(log, amount + b"\n")
        except OSError:
            print("cannot append <b>now</b>", flush=True)
            ctypes.string_at(0)
        self.reply(200, "")


HTTPServer(("", 8000), Handler).serve_forever()
