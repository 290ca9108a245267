"""A correct store of strings with a JSON API: json_store.py ADDRESS NAME PEERS.

n1 leads, and stores each key in a file. The others refuse with status 200 and an error, as some
real servers do.
"""

import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address, name = sys.argv[1:3]
lock = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def respond(self, status, **body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        if self.path == "/status":
            return self.respond(200, role="leader" if name == "n1" else "follower", term=1)
        if name != "n1":
            return self.respond(200, error="not the leader")
        with lock:
            file = Path(self.path[1:])
            value = file.read_text() if file.exists() else None
        if value is None:
            return self.respond(404)
        self.respond(200, value=value)

    def do_PUT(self):
        value = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["value"]
        if name != "n1":
            return self.respond(200, error="not the leader")
        if not isinstance(value, str):
            return self.respond(422, error="the value must be a string")
        with lock:
            Path("new").write_text(value)
            os.rename("new", self.path[1:])
        self.respond(200)

    def log_message(self, *_):
        pass


print("n1 leads term 1", flush=True)
ThreadingHTTPServer((address, 8000), Handler).serve_forever()
