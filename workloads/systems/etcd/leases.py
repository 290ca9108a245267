"""Takes, renews and releases leases of etcd for one client at one node. To take one needs two
requests: for a lease of etcd, and for a key that lives as long. If anything goes wrong, this program
ends: then the outcome of the operation is unknown, which is always true."""

from __future__ import annotations

import base64
import hashlib
import json
import sys
from http.client import HTTPConnection
from typing import Any

NOT_DONE, FORBIDDEN, UNKNOWN = 11, 22, 0


class Refused(Exception):
    pass


def call(path: str, request: dict[str, Any], code: int = UNKNOWN) -> dict[str, Any]:
    connection.request("POST", "/v3/" + path, json.dumps(request))
    response = connection.getresponse()
    answer: dict[str, Any] = json.loads(response.read())
    # A stream, such as that of a renewal, may have an error after the status 200.
    if response.status != 200 or "error" in answer:
        is_gone = "lease not found" in str(answer)
        raise Refused(FORBIDDEN if is_gone else code, str(answer))
    return answer


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def perform(kind: str, key: str, owner: str, ttl: int) -> int | None:
    """Returns the fencing token of an `acquire`."""
    # The client chooses the ID of the lease, so nobody has to remember it.
    lease = int.from_bytes(hashlib.sha256(f"{key} {owner}".encode()).digest()[:7], "big")
    if kind == "release":
        call("lease/revoke", {"ID": lease})
    elif kind == "renew":
        if "TTL" not in call("lease/keepalive", {"ID": lease})["result"]:
            raise Refused(FORBIDDEN, "the lease has expired")
    else:
        call("lease/grant", {"ID": lease, "TTL": -(-ttl // 1000)}, NOT_DONE)
        taken = call("kv/txn", {
            "compare": [{"key": encoded(key), "target": "CREATE", "create_revision": 0}],
            "success": [{"request_put": {"key": encoded(key), "value": encoded(owner), "lease": lease}}],
        })
        if not taken.get("succeeded"):
            raise Refused(FORBIDDEN, "somebody else has it")
        return int(taken["header"]["revision"])
    return None


for line in sys.stdin:
    request = json.loads(line)["body"]
    answer = {"type": request["type"] + "_ok"}
    if request["type"] == "init":
        connection = HTTPConnection(request["target"], 2379)
        connection.connect()
    else:
        try:
            answer["token"] = perform(*(request.get(name) for name in ("type", "key", "owner", "ttl")))
        except Refused as refused:
            code, text = refused.args
            answer = {"type": "error", "code": code, "text": text}
    print(json.dumps({"body": {**answer, "in_reply_to": request["msg_id"]}}), flush=True)
