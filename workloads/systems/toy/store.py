"""A store of strings on one node: store.py ADDRESS DIRECTORY [--sync].

PUT /KEY takes {"value": "text"}, and GET /KEY returns that. Writes are appended to a log. Without
--sync, the log is buffered, so only a graceful shutdown stores all of it.
"""

import json
import os
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address = sys.argv[1]
path = Path(sys.argv[2]) / "log"
syncs = "--sync" in sys.argv
lock = threading.Lock()

log = path.open("a+")
log.seek(0)
values = dict(json.loads(line) for line in log if line.endswith("\n"))


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"  # Connections stay open.
    wbufsize = -1  # A response leaves as one packet.

    def do_GET(self) -> None:
        with lock:
            value = values.get(self.path)
        if value is None:
            return self.respond(404, {"error": "not found"})
        self.respond(200, {"value": value})

    def do_PUT(self) -> None:
        value = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["value"]
        if not isinstance(value, str):
            return self.respond(422, {"error": "the value must be a string"})
        with lock:
            log.write(json.dumps([self.path, value]) + "\n")
            if syncs:
                log.flush()
                os.fsync(log.fileno())
            values[self.path] = value
        self.respond(200, {})

    def respond(self, status: int, body: dict[str, str]) -> None:
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_: object) -> None:
        pass


def shut_down(*_: object) -> None:
    with lock:
        log.close()
        os._exit(0)


signal.signal(signal.SIGTERM, shut_down)
ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer((address, 8000), Handler).serve_forever()
