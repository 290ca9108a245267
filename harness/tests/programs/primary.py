"""Registers in shared files. A node leads while `NAME.leads` exists, and otherwise has no data."""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

FOLDER = Path(__file__).parent
LEADS = FOLDER / f"{sys.argv[1]}.leads"


class Handler(BaseHTTPRequestHandler):
    def respond(self, status: int, text: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self) -> None:
        file = FOLDER / self.path[1:]
        self.respond(200, file.read_text() if LEADS.exists() and file.exists() else "")

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers["Content-Length"]))
        if not LEADS.exists():
            self.respond(403)
            return
        LEADS.with_suffix(".new").write_bytes(value)
        LEADS.with_suffix(".new").rename(FOLDER / self.path[1:])
        self.respond(200)


if LEADS.exists():
    print("promoted", flush=True)
HTTPServer(("", 8000), Handler).serve_forever()
