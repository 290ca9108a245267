#!/usr/bin/env python3
"""Keeps a lock in the service `lin-kv`: its holder, and the last fencing token.

With `--without-cas` two nodes may grant it at the same time."""

from __future__ import annotations

from lin_kv import MISMATCH, replace, stored
from node import Body, Node, Refusal

FREE = [None, 0]
node = Node()


async def hand_over(key: str, old: int | None, new: int | None) -> int:
    """Changes the holder, and returns a token that is larger than all before."""
    while True:
        holder, token = await stored(node, key, FREE)
        if holder != old:
            raise Refusal(MISMATCH, f"the holder is {holder}")
        if await replace(node, key, [old, token], [new, token + 1]):
            return int(token) + 1


@node.on
async def acquire(_client: str, request: Body) -> Body:
    return {"token": await hand_over(request["key"], None, request["owner"])}


@node.on
async def release(_client: str, request: Body) -> Body:
    await hand_over(request["key"], request["owner"], None)
    return {}


node.run()
