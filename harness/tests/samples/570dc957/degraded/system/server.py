"""A durable counter that refuses two of three additions after a restart."""

import itertools
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

path = Path(sys.argv[1], "adds")
accepts = itertools.cycle([True, False, False] if path.exists() else [True])
log = path.open("ab", buffering=0)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply(200)

    def do_POST(self):
        if next(accepts):
            log.write(b"+")
            self.reply(200)
        else:
            self.reply(503)

    def reply(self, status):
        body = str(path.stat().st_size).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer(("", 8000), Handler).serve_forever()
