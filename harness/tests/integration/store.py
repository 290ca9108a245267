"""A counter in one file. Usage: store.py ADDRESS DIRECTORY safe|in-place

`safe` replaces the file atomically. `in-place` also rewrites it at every start, so that a crash at
that very moment loses it."""

import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, directory, mode = sys.argv[1:4]
os.chdir(directory)
lock = threading.Lock()


def write(name: str, number: int) -> None:
    with open(name, "w") as file:
        file.write(str(number))
        file.flush()
        os.fsync(file.fileno())


def read() -> int:
    if not os.path.exists("value"):
        return 0
    with open("value") as file:
        return int(file.read() or 0)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self) -> None:
        with lock:
            self.reply(read())

    def do_POST(self) -> None:
        with lock:
            write("next", read() + 1)
            os.rename("next", "value")
            descriptor = os.open(".", os.O_RDONLY)
            os.fsync(descriptor)
            os.close(descriptor)
            self.reply(0)

    def reply(self, number: int) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(str(number))))
        self.end_headers()
        self.wfile.write(str(number).encode())

    def log_message(self, *_: object) -> None:
        pass


print("recovering", flush=True)
if mode == "in-place":
    write("value", read())
ThreadingHTTPServer((address, 8000), Handler).serve_forever()
