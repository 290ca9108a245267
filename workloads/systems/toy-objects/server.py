"""Six small services. POST /account/k0/withdraw has the argument as JSON in its body, and answers
the result, or 409 if the state forbids it. The first node decides everything, and the others forward.

Usage: server.py ADDRESS PEER,PEER... [hasty|early]

With `hasty`, two requests can act on the same old state: the server lacks the lock. With `early`,
leases expire after half of their time to live."""

import json
import sys
import threading
import time
from contextlib import nullcontext
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

address, peers = sys.argv[1], sys.argv[2].split(",")
first = min([address, *peers])
is_hasty, is_early = ("hasty" in sys.argv[3:]), ("early" in sys.argv[3:])
lock = nullcontext() if is_hasty else threading.Lock()
states: dict[tuple[str, str], Any] = {}
REFUSED = object()
Step = tuple[Any, Any]  # the result, and the next state


def account(balance: Any, f: str, amount: Any) -> Step:
    balance = balance or 0
    if f == "balance":
        return balance, balance
    if f == "withdraw" and balance < amount:
        return REFUSED, balance
    return None, balance + (amount if f == "deposit" else -amount)


def jobs(waiting: Any, f: str, job: Any) -> Step:
    waiting = waiting or []
    if f == "submit":
        return None, sorted([*waiting, job])
    return (waiting[0], waiting[1:]) if waiting else (None, waiting)


def versioned(entry: Any, f: str, change: Any) -> Step:
    entry = entry or {"value": None, "revision": 0}
    if f == "get":
        return entry, entry
    if change["revision"] != entry["revision"]:
        return REFUSED, entry
    return None, {"value": change["value"], "revision": entry["revision"] + 1}


def limiter(used: Any, f: str, _: Any) -> Step:
    used = used or 0
    if f == "request":
        return (None, used + 1) if used < 5 else (REFUSED, used)
    return (used, used) if f == "used" else (None, 0)


def seat(holder: Any, f: str, client: Any) -> Step:
    if f == "holder":
        return holder, holder
    if f == "reserve":
        return (None, client) if holder is None else (REFUSED, holder)
    return (None, None) if holder == client else (REFUSED, holder)


def lease(state: Any, f: str, request: Any) -> Step:
    state = state or {"owner": None, "until": 0, "token": 0}
    now = time.monotonic()
    end = now + request["ttl"] / 1000 / (2 if is_early else 1)
    holder = state["owner"] if now < state["until"] else None
    if f == "acquire" and holder is None:
        token = state["token"] + 1
        return token, {"owner": request["owner"], "until": end, "token": token}
    if f == "acquire" or holder != request["owner"]:
        return REFUSED, state
    return None, {**state, "until": end if f == "renew" else 0}


SERVICES = {
    "account": account,
    "priority-queue": jobs,
    "versioned-key": versioned,
    "rate-limiter": limiter,
    "seat": seat,
    "lease": lease,
}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"  # Connections stay open.
    wbufsize = -1  # An answer leaves as one packet.

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if address == first:
            status, answer = self.decide(json.loads(body))
        else:
            connection = HTTPConnection(first, 8000)
            connection.request("POST", self.path, body)
            response = connection.getresponse()
            status, answer = response.status, response.read()
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def decide(self, argument: Any) -> tuple[int, bytes]:
        _, service, key, f = self.path.split("/")
        with lock:
            result, state = SERVICES[service](states.get((service, key)), f, argument)
            if is_hasty:
                time.sleep(0.002)  # What if somebody else looks at the old state now?
            states[service, key] = state
        return (409, b"") if result is REFUSED else (200, json.dumps(result).encode())


ThreadingHTTPServer((address, 8000), Handler).serve_forever()
