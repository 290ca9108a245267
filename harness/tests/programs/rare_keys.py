"""rare_keys.py DIRECTORY DEFECT: a durable store of registers, sets and ledgers.

After a restart, the defect `read-only` refuses every change to the keys from k40 on, and `scans`
refuses every scan. Random clients seldom send either.
"""

import json
import pathlib
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

FILE = pathlib.Path(sys.argv[1], "state")
DEFECT = sys.argv[2] if FILE.exists() else "none"
state: dict[str, Any] = json.loads(FILE.read_text()) if FILE.exists() else {}


class Refused(Exception):
    pass


def store(changes: dict[str, Any]) -> None:
    if DEFECT == "read-only" and any(int(key[1:]) >= 40 for key in changes):
        raise Refused
    state.update(changes)
    FILE.with_suffix(".new").write_text(json.dumps(state))
    FILE.with_suffix(".new").rename(FILE)


def transact(steps: list[list[Any]]) -> list[list[Any]]:
    changes = {}
    for step in steps:
        now = state | changes
        if step[0] == "w":
            changes[step[1]] = step[2]
        elif step[0] == "r":
            step[2] = now.get(step[1])
        elif DEFECT == "scans":
            raise Refused
        else:
            first, end, limit = (step[1] + [None])[:3]
            step[2] = [[key, now[key]] for key in sorted(now) if first <= key < end][:limit]
    store(changes)
    return steps


def execute(operation: str, key: str, argument: Any) -> Any:
    if operation == "txn":
        return transact(argument)
    if operation == "read":
        return state.get(key)
    if operation == "write":
        return store({key: argument})
    elements = state.get(key, [])
    if operation == "count":
        return len(elements)
    if operation == "has":
        return argument in elements
    is_new = argument not in elements
    if is_new:
        store({key: [*elements, argument]})
    elif operation == "record":
        raise Refused  # as a primary key does
    return is_new


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        _, operation, key = self.path.split("/")
        argument = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "0")
        try:
            status, result = 200, execute(operation, key, argument)
        except Refused:
            status, result = 503, None
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(json.dumps({"result": result}).encode())


HTTPServer(("", 8000), Handler).serve_forever()
