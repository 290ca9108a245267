"""Speaks for one client to one node of NATS. A write adds a message to a stream. A read asks the
leader of the stream for the last one, or any replica with `--direct`. A poll gets the messages from
a sequence number on. If the connection fails, this program ends, and the outcome of the operation
is unknown."""

import base64
import json
import os
import socket
import sys

ANSWERS = f"answers.{os.urandom(16).hex()}"  # Other clients must not get them.
NO_MESSAGE = 10037  # The other errors with the status 404 say that the stream is missing.
REPLICAS = int(sys.argv[sys.argv.index("--replicas") + 1]) if "--replicas" in sys.argv else 3
requests = 0
STREAM = {"name": "KV", "subjects": ["kv.*"], "num_replicas": REPLICAS, "allow_direct": True,
          "max_msgs_per_subject": -1 if "--log" in sys.argv else 1,  # A log keeps all of them.
          "storage": "file", "retention": "limits", "discard": "old"}
POLL_MAX = 50  # messages
UNKNOWN = 13  # the error code of an unknown outcome


def ask(subject, payload):
    """Sends a message and returns the headers and the body of the answer. Two nodes may answer, so
    each request has a subject for its answers, and what comes later meets nobody."""
    global requests
    requests += 1
    answers = f"{ANSWERS}.{requests}"
    node.write(f"PUB {subject} {answers} {len(payload)}\r\n{payload}\r\n".encode())
    node.flush()
    while True:
        line = node.readline().split() or sys.exit("the server closed the connection")
        if line[0] in (b"MSG", b"HMSG"):
            answer = node.read(int(line[-1]) + 2)[:-2]
            headers = int(line[-2]) if line[0] == b"HMSG" else 0
            if line[1] == answers.encode():
                return answer[:headers], answer[headers:]
        if line[0] == b"PING":
            node.write(b"PONG\r\n")
            node.flush()


def read(key):
    last = json.dumps({"last_by_subj": f"kv.{key}"})
    if "--direct" in sys.argv:
        headers, body = ask("$JS.API.DIRECT.GET.KV", last)
        return None if headers.startswith(b"NATS/1.0 404 Message Not Found") else int(body)
    answer = json.loads(ask("$JS.API.STREAM.MSG.GET.KV", last)[1])
    if answer.get("error", {}).get("err_code") == NO_MESSAGE:
        return None
    return int(base64.b64decode(answer["message"]["data"]))


def poll(key, first):
    entries = []
    while len(entries) < POLL_MAX:
        following = json.dumps({"seq": max(first, 1), "next_by_subj": f"kv.{key}"})
        answer = json.loads(ask("$JS.API.STREAM.MSG.GET.KV", following)[1])
        if answer.get("error", {}).get("err_code") == NO_MESSAGE:
            break
        message = answer["message"]
        entries.append([message["seq"], int(base64.b64decode(message["data"]))])
        first = message["seq"] + 1
    return entries


def perform(request: dict) -> dict:
    if request["type"] == "read":
        return {"value": read(request["key"])}
    if request["type"] == "poll":
        return {"msgs": {key: poll(key, first) for key, first in request["offsets"].items()}}
    value = request["msg" if request["type"] == "send" else "value"]
    return {"offset": json.loads(ask(f"kv.{request['key']}", str(value))[1])["seq"]}


for line in sys.stdin:
    request = json.loads(line)["body"]
    answer = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "init":
        # Without a time limit, an answer that is lost would be waited for forever.
        node = socket.create_connection((request["target"], 4222), timeout=1.5).makefile("rwb")
        options = '{"verbose":false,"headers":true,"no_responders":true}'
        node.write(f"CONNECT {options}\r\nSUB {ANSWERS}.* 1\r\n".encode())
        while b'"config"' not in ask("$JS.API.STREAM.INFO.KV", "")[1]:
            ask("$JS.API.STREAM.CREATE.KV", json.dumps(STREAM))
    else:
        try:
            answer |= perform(request)
        except (KeyError, ValueError):  # An error of JetStream, or nobody was there to answer.
            answer |= {"type": "error", "code": UNKNOWN, "text": "JetStream gave no result"}
    print(json.dumps({"body": answer}), flush=True)
