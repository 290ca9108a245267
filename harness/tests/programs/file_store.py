"""file_store.py ADDRESS FILE: a correct store of registers that keeps them in one JSON file."""

import json
import pathlib
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

FILE = pathlib.Path(sys.argv[2]).resolve()
state: dict[str, int] = json.loads(FILE.read_text()) if FILE.exists() else {}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        key = self.path[1:]
        self.send_response_only(200 if key in state else 404)
        self.end_headers()
        self.wfile.write(json.dumps({"value": state.get(key)}).encode())

    def do_PUT(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        state[self.path[1:]] = body["value"]
        FILE.with_suffix(".new").write_text(json.dumps(state))
        FILE.with_suffix(".new").rename(FILE)
        self.do_GET()


HTTPServer((sys.argv[1], 8000), Handler).serve_forever()
