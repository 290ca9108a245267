#!/usr/bin/env python3
"""Keeps logs in the service `lin-kv`. The offset of an entry is its place in the list.

With `--without-cas` two nodes may give the same offset to different messages."""

from lin_kv import replace, stored
from node import Body, Node

node = Node()


@node.on
async def send(_client: str, request: Body) -> Body:
    key = "log " + request["key"]
    while True:
        log = await stored(node, key, [])
        if await replace(node, key, log, [*log, request["msg"]]):
            return {"offset": len(log)}


@node.on
async def poll(_client: str, request: Body) -> Body:
    messages = {}
    for key, first in request["offsets"].items():
        log = await stored(node, "log " + key, [])
        messages[key] = list(enumerate(log))[first:]
    return {"msgs": messages}


@node.on
async def commit_offsets(_client: str, request: Body) -> Body:
    for key, offset in request["offsets"].items():
        old = await stored(node, "committed " + key, -1)
        while old < offset and not await replace(node, "committed " + key, old, offset):
            old = await stored(node, "committed " + key, -1)
    return {}


@node.on
async def list_committed_offsets(_client: str, request: Body) -> Body:
    offsets = {key: await stored(node, "committed " + key, -1) for key in request["keys"]}
    return {"offsets": {key: offset for key, offset in offsets.items() if offset >= 0}}


node.run()
