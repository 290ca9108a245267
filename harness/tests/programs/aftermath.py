"""A list that all nodes share through a file. `aftermath.py DEFECT INCARNATION` has one defect:

none: no defect.
slow: after a restart, each request takes 0.4 s.
stale: after a restart, it shows no elements until somebody adds one.
diverges: its digest is wrong from its first restart to its second.
stuck: after a restart, its digest and index never change.
truncates: polls show three entries, and after a restart a poll from the start drops the others.
repeats: it adds each element twice.
"""

import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock

defect, incarnation = sys.argv[1], int(sys.argv[2])
path, lock = Path("/tmp/elements"), Lock()
path.touch()
at_start = path.read_text().split()


def respond(verb: str, argument: str) -> object:
    elements = [int(line) for line in path.read_text().split()]
    if verb == "add":
        with path.open("a") as file:
            file.write((argument + "\n") * (2 if defect == "repeats" else 1))
        return len(elements)
    if verb == "digest":
        if defect == "stuck" and incarnation > 1:
            elements = [int(element) for element in at_start]
        is_wrong = defect == "diverges" and incarnation == 2
        return {"index": len(elements), "hash": str(sum(elements) + is_wrong)}
    if verb == "poll" and defect == "repeats":
        return list(enumerate(elements))[int(argument) :]
    if verb == "poll":
        if incarnation > 1 and argument == "0":
            path.write_text("".join(f"{element}\n" for element in elements[:3]))
        return list(enumerate(elements[:3]))[int(argument) :]
    is_stale = defect == "stale" and incarnation > 1 and len(elements) == len(at_start)
    return [] if is_stale else elements


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        time.sleep(0.4 if defect == "slow" and incarnation > 1 else 0)
        verb, _, argument = self.path[1:].partition("/")
        with lock:
            body = json.dumps(respond(verb, argument)).encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
