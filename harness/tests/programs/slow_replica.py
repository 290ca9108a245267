"""A correct store whose replicas lag after a restart: slow_replica.py ADDRESS NAME SECONDS.

n1 has the data. The others pass requests on, and note each write in a file. After a restart they do
that only SECONDS later, and until then /health responds with 503.
"""

import sys
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address, name, seconds = sys.argv[1:]
journal = Path("journal")
caught_up = time.monotonic() + (float(seconds) if journal.exists() else 0)
journal.touch()
values = {}


class Handler(BaseHTTPRequestHandler):
    def result(self, body):
        lags = time.monotonic() < caught_up
        if self.path == "/health":
            return 503 if lags else 200, b""
        if body and not lags:
            journal.write_bytes(body)
        if name != "n1":
            primary = HTTPConnection("n1", 8000)
            primary.request(self.command, self.path, body)
            response = primary.getresponse()
            return response.status, response.read()
        if body:
            values[self.path] = body
        return 200, values.get(self.path, b"")

    def respond(self):
        status, text = self.result(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_PUT = respond

    def log_message(self, *_):
        pass


ThreadingHTTPServer((address, 8000), Handler).serve_forever()
