"""The service `lin-kv`. With `--without-cas`, a change overwrites what others wrote meanwhile."""

import sys
from typing import Any

from node import Node, Refusal

MISSING, MISMATCH = 20, 22  # error codes


async def stored(node: Node, key: str, default: Any) -> Any:
    try:
        return (await node.call("lin-kv", {"type": "read", "key": key}))["value"]
    except Refusal as refusal:
        if refusal.code == MISSING:
            return default
        raise


async def replace(node: Node, key: str, old: Any, new: Any) -> bool:
    """Replaces a value, unless another node was faster."""
    if "--without-cas" in sys.argv:
        await node.call("lin-kv", {"type": "write", "key": key, "value": new})
        return True
    swap = {"type": "cas", "key": key, "from": old, "to": new, "create_if_not_exists": True}
    try:
        await node.call("lin-kv", swap)
        return True
    except Refusal as refusal:
        if refusal.code != MISMATCH:
            raise
        return False
