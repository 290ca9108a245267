"""A register whose threads sync files, and which exits at any error: syncing_threads.py ADDRESS"""

import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

values = {}


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        if self.command == "PUT":
            values[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(values.get(self.path, b""))

    do_GET = do_PUT = respond

    def log_message(self, *_):
        pass


def keep_syncing(name):
    file = os.open(name, os.O_CREAT | os.O_WRONLY)
    try:
        while not threading.Event().wait(0.02):
            os.fsync(file)
    except OSError as error:
        print(error, flush=True)
        os._exit(1)


threading.Thread(target=HTTPServer((sys.argv[1], 8000), Handler).serve_forever).start()
for number in range(8):
    threading.Thread(target=keep_syncing, args=[str(number)]).start()
keep_syncing("main")
