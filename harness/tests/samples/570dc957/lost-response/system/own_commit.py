"""An object store, and a table on it that takes its own commit for another writer's.

    own_commit.py store
    own_commit.py naive|careful|fragile|trusting    a client adapter for `set-full`

Like a client of S3, it repeats a request after a 5xx status or a close, but not after a reset. The
careful one recognises its own commit. The fragile one cannot read k1 once that has a duplicate.
The trusting one takes a 5xx status for a refusal.
"""

import json
import sys
from collections import defaultdict
from http.client import HTTPConnection, RemoteDisconnected
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MODE = sys.argv[1]
logs = defaultdict(dict)


class Store(BaseHTTPRequestHandler):
    """PUT /KEY/N creates an entry once, and GET /KEY lists all."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def respond(self, status, body=b""):
        self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def do_GET(self):
        self.respond(200, json.dumps([json.loads(it) for it in list(logs[self.path].values())]).encode())

    def do_PUT(self):
        key, number = self.path.split("?")[0].rsplit("/", 1)
        value = bytearray(self.rfile.read(int(self.headers["Content-Length"])))
        self.respond(200 if logs[key].setdefault(number, value) is value else 412)


def call(method, path, body=None):
    while True:
        try:
            connection.request(method, path, body, {"If-None-Match": "*", "Authorization": "hunter2"})
            response = connection.getresponse()
            text = response.read()
            if response.status < 500:
                return response.status, text
            if MODE == "trusting":
                raise PermissionError(response.status)
        except RemoteDisconnected:
            connection.close()


def entries(key):
    return json.loads(call("GET", f"/{key}")[1])


def add(key, element):
    while call("PUT", f"/{key}/{len(entries(key))}?token=hunter2", str(element))[0] == 412:
        if MODE == "careful" and element in entries(key):
            return


def read(key):
    elements = entries(key)
    if MODE == "fragile" and key == "k1" and len(set(elements)) < len(elements):
        raise OSError("a data file is missing")
    return list(set(elements)) if MODE == "fragile" else elements


if MODE == "store":
    ThreadingHTTPServer(("", 8000), Store).serve_forever()
for line in sys.stdin:
    request = json.loads(line)["body"]
    reply = {"type": request["type"] + "_ok"}
    try:
        if request["type"] == "init":
            connection = HTTPConnection(request["target"], 8000)
        elif request["type"] == "add":
            add(request["key"], request["element"])
        else:
            reply["value"] = read(request["key"])
    except OSError as error:
        connection.close()
        code = 11 if isinstance(error, PermissionError) else 13
        reply = {"type": "error", "code": code, "text": repr(error)}
    print(json.dumps({"body": {**reply, "in_reply_to": request["msg_id"]}}), flush=True)
