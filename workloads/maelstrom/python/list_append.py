#!/usr/bin/env python3
"""Executes transactions on lists, all of which are one value of the service `lin-kv`.

With `--without-cas` a transaction may overwrite another one."""

from lin_kv import replace, stored
from node import Body, Node, Refusal

CONFLICT = 30  # error code
node = Node()


@node.on
async def txn(_client: str, request: Body) -> Body:
    before = await stored(node, "lists", {})
    lists, done = dict(before), []
    for step, key, value in request["txn"]:
        elements = lists.get(str(key), [])
        if step == "append":
            lists[str(key)] = [*elements, value]
        done.append([step, key, value if step == "append" else elements])
    if lists != before and not await replace(node, "lists", before, lists):
        raise Refusal(CONFLICT, "another transaction was faster")
    return {"txn": done}


node.run()
