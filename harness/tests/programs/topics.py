"""A client adapter that is its own Kafka, in a SQLite file: topics.py FILE DEFECT"""

import json
import os
import sqlite3
import sys

database, defect = sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None), sys.argv[2]
database.executescript("""PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS log (key, value);
    CREATE TABLE IF NOT EXISTS committed (key PRIMARY KEY, last)""")
positions, is_subscribed = None, False


def send(key, value):
    return database.execute("INSERT INTO log VALUES (?, ?)", (key, value)).lastrowid


def read(key, first):
    query = "SELECT rowid, value FROM log WHERE key = ? AND rowid >= ?"
    return database.execute(query, (key, first)).fetchall()


def committed():
    return dict(database.execute("SELECT * FROM committed"))


def commit(offsets):
    if defect == "commits-ahead":
        offsets = {key: last + 5 for key, last in offsets.items() if last != committed().get(key)}
    database.executemany("REPLACE INTO committed VALUES (?, ?)", offsets.items())


def poll():
    polled = {key: read(key, last + 1) for key, last in positions.items()}
    positions.update({key: entries[-1][0] for key, entries in polled.items() if entries})
    if defect == "hangs" and is_subscribed:
        return {key: [it for it in entries if it[0] < 20] for key, entries in polled.items()}
    return polled


def transact(steps, aborts):
    global positions
    if is_subscribed:
        positions = {key: committed().get(key, 0) for key in positions}
    before = positions and dict(positions)
    # Polls come first, so that they do not see the sends of their own transaction.
    for step in sorted(steps, key=lambda step: step[0]):
        if step[0] == "poll":
            step.append(poll())
        else:
            is_stored = not aborts or defect == "ignores-abort"
            step[2] = [send(*step[1:]) if is_stored else -1, step[2]]
    if aborts:
        positions = before
    elif is_subscribed and defect != "forgets-offsets":
        commit(positions)
    return steps


def perform(request):
    global positions, is_subscribed
    match request:
        case {"type": "send", "key": key, "msg": value}:
            return {"offset": send(key, value)}
        case {"type": "poll", "offsets": offsets}:
            return {"msgs": {key: read(key, first) for key, first in offsets.items()}}
        case {"type": "poll"}:
            return {"msgs": poll()}
        case {"type": "txn", "txn": steps, "abort": aborts}:
            return {"txn": transact(steps, aborts)}
        case {"type": "commit_offsets", "offsets": offsets}:
            commit(offsets)
        case {"type": "list_committed_offsets"}:
            return {"offsets": committed()}
        case {"type": "assign" | "subscribe" as kind, "keys": keys}:
            positions = {key: (positions or {}).get(key, 0) for key in keys}
            is_subscribed = kind == "subscribe"
    return {}


# Sends that are in flight together arrive in one write.
while lines := os.read(0, 1 << 16).splitlines():
    replies = []
    database.execute("BEGIN IMMEDIATE")
    for line in reversed(lines) if defect == "reorders" else lines:
        body = json.loads(line)["body"]
        head = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        replies.append(head | perform(body))
    database.execute("COMMIT")
    for reply in reversed(replies):
        print(json.dumps({"body": reply}), flush=True)
