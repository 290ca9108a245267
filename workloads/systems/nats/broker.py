"""Speaks for one client to one node of NATS, whose JetStream is a message broker here. A queue is a
subject of a stream with a consumer of its own. Each acknowledgement is confirmed. If anything goes
wrong, this program ends, and the outcome of the operation is unknown."""

from __future__ import annotations

import json
import socket
import sys
import time
import uuid
from typing import Any

STREAM = {"name": "QUEUES", "subjects": ["queue.*"], "num_replicas": 3, "storage": "file",
          "retention": "workqueue"}
NOT_DONE, UNKNOWN = 11, 13  # error codes of bridges
# No server was subscribed to the subject, or the consumer did not queue the request. After other
# statuses, such as a change of the leader, a message may count as delivered.
NOT_TAKEN = ("NATS/1.0 503", "NATS/1.0 408 Requests Pending", "NATS/1.0 409 Exceeded MaxWaiting")
ack_wait = float(sys.argv[1])
inbox = f"answers.{uuid.uuid4()}"
requests = 0
consumers: set[str] = set()


def ask(subject: str, payload: str) -> tuple[str, str | None, bytes]:
    """Sends a message and returns the status, the reply address and the body of the answer. Each
    request has a subscription of its own, so what comes later meets nobody."""
    global requests
    requests += 1
    answers = f"{inbox}.{requests}"
    subscribe = f"SUB {answers} {requests}\r\nUNSUB {requests} 1\r\n"
    node.write(f"{subscribe}PUB {subject} {answers} {len(payload)}\r\n{payload}\r\n".encode())
    node.flush()
    while True:
        line = node.readline().decode().split() or sys.exit("the server closed the connection")
        if line[0] == "PING":
            node.write(b"PONG\r\n")
            node.flush()
        if line[0] not in ("MSG", "HMSG"):
            continue
        answer = node.read(int(line[-1]) + 2)[:-2]
        if len(answer) < int(line[-1]):
            sys.exit("the response broke off")
        headers = int(line[-2]) if line[0] == "HMSG" else 0
        if int(line[2]) == requests:
            reply = line[3] if len(line) > (5 if headers else 4) else None
            return answer[:headers].decode().split("\r\n")[0], reply, answer[headers:]


class Failed(Exception):
    """Has an error code and a text."""


def expect_no_status(status: str) -> None:
    if status:
        raise Failed(NOT_DONE if status.startswith(NOT_TAKEN) else UNKNOWN, status)


def create(info: str, request: str, config: dict[str, Any]) -> None:
    """Creates a stream or a consumer, unless it is there."""
    for _attempt in range(20):
        if b'"config"' in ask(f"$JS.API.{info}", "")[2]:
            return
        status, _, body = ask(f"$JS.API.{request}", json.dumps(config))
        time.sleep(0.05)
    raise Failed(NOT_DONE, f"{request}: {status or body.decode()}")


def receive(key: str) -> list[Any] | None:
    if key not in consumers:
        config = {"durable_name": key, "filter_subject": f"queue.{key}", "ack_policy": "explicit",
                  "ack_wait": int(ack_wait * 1e9), "max_deliver": -1}
        create(f"CONSUMER.INFO.QUEUES.{key}", f"CONSUMER.DURABLE.CREATE.QUEUES.{key}",
               {"stream_name": "QUEUES", "config": config})
        consumers.add(key)
    request = '{"batch": 1, "no_wait": true}'
    status, delivery, message = ask(f"$JS.API.CONSUMER.MSG.NEXT.QUEUES.{key}", request)
    if status.startswith("NATS/1.0 404 No Messages"):
        return None
    expect_no_status(status)
    return [delivery, int(message)]


def perform(f: str, key: str, request: dict[str, Any]) -> Any:
    """Returns the value of the answer."""
    if f == "receive":
        return receive(key)
    if f == "publish":
        status, _, answer = ask(f"queue.{key}", str(request["value"]))
    else:
        status, _, answer = ask(request["delivery"], "+ACK")
    expect_no_status(status)
    # An error has a `seq`, too. The leader also checks limits when it stores a replicated message,
    # which others may keep.
    confirmation = json.loads(answer or "{}")
    if "error" in confirmation:
        raise Failed(UNKNOWN, json.dumps(confirmation["error"]))
    return confirmation["seq"] if f == "publish" else None


for line in sys.stdin:
    request = json.loads(line)["body"]
    answer = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "init":
        # Without a time limit, an answer that is lost would be waited for forever.
        node = socket.create_connection((request["target"], 4222), timeout=1.5).makefile("rwb")
        node.write(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\n')
        create("STREAM.INFO.QUEUES", "STREAM.CREATE.QUEUES", STREAM)
    else:
        try:
            answer["value"] = perform(request["type"], request["key"], request)
        except Failed as failed:
            answer |= {"type": "error", "code": failed.args[0], "text": failed.args[1]}
    print(json.dumps({"body": answer}), flush=True)
