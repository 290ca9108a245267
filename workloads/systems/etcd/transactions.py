"""A client adapter that sends each transaction to one node of etcd as a single request."""

import base64
import http.client
import json
import sys
from typing import Any

TIMEOUT = 0.8  # seconds, less than clients wait


def encoded(text: object) -> str:
    return base64.b64encode(str(text).encode()).decode()


def request_of(step: list[Any]) -> dict[str, Any]:
    name, key, value = step
    if name == "w":
        return {"request_put": {"key": encoded(key), "value": encoded(value)}}
    if name == "r":
        return {"request_range": {"key": encoded(key)}}
    start, end, limit = [*key, 0][:3]  # 0 is no limit
    return {"request_range": {"key": encoded(start), "range_end": encoded(end), "limit": limit}}


def completed(step: list[Any], response: dict[str, Any]) -> list[Any]:
    name, key, _ = step
    if name == "w":
        return step
    rows = [
        [base64.b64decode(row["key"]).decode(), int(base64.b64decode(row["value"]))]
        for row in response["response_range"].get("kvs", [])
    ]
    if name == "scan":
        return [name, key, rows]
    return [name, key, rows[0][1] if rows else None]


def execute(node: str, steps: list[list[Any]]) -> dict[str, Any]:
    written = [key for name, key, _ in steps if name == "w"]
    if len(set(written)) < len(written):
        return {"type": "error", "code": 14, "text": "etcd cannot write a key twice in one txn"}
    connection = http.client.HTTPConnection(node, 2379, timeout=TIMEOUT)
    connection.request("POST", "/v3/kv/txn", json.dumps({"success": list(map(request_of, steps))}))
    response = connection.getresponse()
    if response.status != 200:
        raise OSError(f"status {response.status}: {response.read().decode()}")
    return {"txn": list(map(completed, steps, json.load(response)["responses"]))}


for line in sys.stdin:
    request = json.loads(line)["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "init":
        target = request["target"]
        http.client.HTTPConnection(target, 2379, timeout=TIMEOUT).connect()
    else:
        try:
            reply |= execute(target, request["txn"])
        except (OSError, http.client.HTTPException, KeyError, ValueError) as error:
            # Nothing was sent (11), or the outcome is unknown (0).
            code = 11 if isinstance(error, ConnectionRefusedError) else 0
            reply |= {"type": "error", "code": code, "text": f"{type(error).__name__}: {error}"}
    print(json.dumps({"body": reply}), flush=True)
