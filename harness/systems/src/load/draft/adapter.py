"""Performs the operations of one client on one node: adapter.py PORT.

Fill in `connect` and `perform`, and try them with `faultline doctor system.yaml`. Turn off the
retries of your client library, because a request that is sent twice looks like a server's bug.

If you do not know whether an operation took effect, return UNKNOWN. An exception means the same,
but ends this program, and Faultline starts another. Standard output is for Faultline, so print
anything else to sys.stderr.
"""

import json
import socket
import sys
from typing import Any

# Return this if the operation certainly had no effect, as when a follower refuses it.
REFUSED = {"type": "error", "code": 11, "text": "refused"}
# Return this if a cas found another value, or a lock is held.
MISMATCH = {"type": "error", "code": 22, "text": "mismatch"}
# Return this after a timeout or a lost connection.
UNKNOWN = {"type": "error", "code": 13, "text": "outcome unknown"}
NOT_SUPPORTED = {"type": "error", "code": 10, "text": "the adapter lacks this operation"}


def connect(address: str, port: int) -> Any:
    """Returns a connection to one node."""
    return socket.create_connection((address, port))


def perform(connection: Any, request: dict[str, Any]) -> dict[str, Any]:
    """Returns the result of an operation. Values are integers."""
    # @BRANCHES@
    return NOT_SUPPORTED


def main() -> None:
    connection = None
    for line in sys.stdin:
        request = json.loads(line)["body"]
        reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        if request["type"] == "init":
            connection = connect(request["target"], int(sys.argv[1]))
        else:
            reply.update(perform(connection, request))
        print(json.dumps({"body": reply}), flush=True)


main()
