"""A register in memory. Usage: register.py ADDRESS"""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Handler(BaseHTTPRequestHandler):
    value = None

    def do_GET(self) -> None:
        self.reply(200)

    def do_PUT(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if request.get("old", Handler.value) != Handler.value:
            return self.reply(409)
        Handler.value = request["new"]
        self.reply(200)

    def reply(self, status: int) -> None:
        body = json.dumps({"value": Handler.value}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


HTTPServer((sys.argv[1], 8000), Handler).serve_forever()
