"""A small Raft store with pre-vote, a check of the quorum, snapshots and live members.

raftkv.py NAME DATA PEERS JOINS VERSION TRAITS. TRAITS lists bugs and harmless quirks; search for `has(`.
A follower answers 307. A node that cannot write exits.
"""

import asyncio
import hashlib
import json
import os
import random
import signal
import socket
import sys
import time
from pathlib import Path
from typing import ClassVar

ME, DATA, PEERS, JOINS, VERSION, TRAITS = sys.argv[1:7]
has = TRAITS.split(",").__contains__
now = time.monotonic
TIMEOUT = 1.0
WAL, SNAPSHOT = DATA + "/wal", DATA + "/snapshot"


class S:
    trial_term = None
    term, vote, log, role, leader = 0, None, [], "follower", None
    first = [] if JOINS.lower() == "true" else sorted([ME, *PEERS.split(",")])
    snap: ClassVar = {"index": 0, "term": 0, "kv": {}, "members": first}
    commit, applied, synced, kv, members = 0, 0, 0, {}, first
    heard, deadline, behind, since = -9, 0, True, 0
    match, acked, kicks, waiters, addresses, tokens = {}, {}, {}, [], {}, (0, 0)


def say(text):
    print(time.strftime("%H:%M:%S"), ME, text, flush=True)


def last():
    return S.snap["index"] + len(S.log)


def entry(i):
    return S.log[i - S.snap["index"] - 1]


def term_at(i):
    return S.snap["term"] if i == S.snap["index"] else entry(i)[0]


def reset():
    S.deadline = now() + TIMEOUT * random.uniform(1, 2)


def quorum():
    if has("quorum-fixed"):  # BUG: computed once, from the command line
        return (len(PEERS.split(",")) + 1) // 2 + 1
    return len(S.members) // 2 + 1


def members_at(i):
    configs = [c["members"] for _, c in S.log[: i - S.snap["index"]] if "members" in c]
    return configs[-1] if configs else S.snap["members"]


def disk_failed(error):
    say(f"ERROR cannot write: {error}")
    if not has("ignores-disk-errors"):  # BUG: it goes on, and acknowledges
        os._exit(1)


def save(record, sync=True):
    try:
        data = json.dumps(record).encode() + b"\n"
        if os.write(S.wal, data) < len(data):
            raise OSError("short write")
        if sync:
            os.fsync(S.wal)
    except OSError as error:
        disk_failed(error)


def replace(path, text):
    with open(path + ".new", "w") as file:
        file.write(text), file.flush(), os.fsync(file.fileno())
    os.rename(path + ".new", path)
    directory = os.open(DATA, os.O_RDONLY)
    os.fsync(directory), os.close(directory)


def store(snap, log):
    S.snap, S.log = snap, log
    try:
        replace(SNAPSHOT, json.dumps(snap))
        replace(
            WAL,
            json.dumps({"term": S.term, "vote": S.vote})
            + "\n"
            + json.dumps({"at": snap["index"], "entries": log})
            + "\n",
        )
        os.close(S.wal)
        S.wal = os.open(WAL, os.O_WRONLY | os.O_APPEND)
    except OSError as error:
        disk_failed(error)
    S.synced, S.members = last(), members_at(last())


def compact():
    snap = {
        "index": S.applied,
        "term": term_at(S.applied),
        "kv": dict(S.kv),
        "members": members_at(S.applied),
    }
    store(snap, S.log[S.applied - S.snap["index"] :])


def recover():
    if os.path.exists(SNAPSHOT):
        S.snap = json.loads(Path(SNAPSHOT).read_text())
    S.wal = os.open(WAL, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    entries = {}
    for line in Path(WAL).read_bytes().splitlines(keepends=True):
        try:
            record = json.loads(line)
        except ValueError:
            break
        if "term" in record:
            S.term, S.vote = record["term"], record["vote"]
        else:
            if record["at"] + 1 in entries:
                entries = {i: e for i, e in entries.items() if i <= record["at"]}
            entries.update(enumerate(record["entries"], record["at"] + 1))
    if entries.get(S.snap["index"], [S.snap["term"]])[0] == S.snap["term"]:
        while last() + 1 in entries:
            S.log.append(entries[last() + 1])
    S.kv, S.commit, S.applied = dict(S.snap["kv"]), S.snap["index"], S.snap["index"]
    store(S.snap, S.log)


def wake():
    waiting, S.waiters = S.waiters, []
    for future in waiting:
        future.done() or future.set_result(None)


async def until(condition, seconds=3):
    end, term = now() + seconds, S.term
    while not condition() and S.term == term and S.role == "leader" and now() < end:
        S.waiters.append(future := asyncio.get_running_loop().create_future())
        await future
    return S.term == term and condition()


def follow(term, leader=None):
    if term > S.term:
        flush()
        S.term, S.vote = term, None
        save({"term": term, "vote": None})
    S.role, S.leader = "follower", leader
    wake()


def apply():
    while S.applied < S.commit:
        S.applied += 1
        command = entry(S.applied)[1]
        if "set" in command:
            S.kv[command["set"]] = command["value"]
        elif "put" in command and VERSION == "2":  # version 1 skips what it does not know
            S.kv[command["put"]] = command["value"]
        elif (
            "members" in command
            and ME not in command["members"]
            and ME not in S.members
            and S.role == "leader"
        ):
            say("removed from the cluster")
            asyncio.get_running_loop().call_later(0.1, retire)
    wake()


def retire():
    follow(S.term)
    if has("removed-exits"):
        os._exit(0)


def flush():
    if S.synced < last():
        save({"at": S.synced, "entries": S.log[S.synced - S.snap["index"] :]})
        S.synced = last()
        advance()
        for kick in S.kicks.values():
            kick.set()


def propose(command):
    S.log.append([S.term, command])
    asyncio.get_running_loop().call_soon(flush)
    return last()


def advance():
    have = sorted((S.synced if n == ME else S.match.get(n, 0) for n in S.members), reverse=True)
    if S.role == "leader" and len(have) >= quorum():
        index = have[quorum() - 1]
        if index > S.commit and term_at(index) == S.term:
            S.commit = index
            apply()


async def resolve(peer):
    stored = Path(DATA, "address-" + peer)
    if has("stores-addresses") and stored.exists():  # BUG
        return stored.read_text()
    address, at = S.addresses.get(peer, (None, 0))
    if address and (
        has("resolves-once")  # BUG
        or has("dns-cache")
        and now() < at + 10
    ):
        return address
    found = await asyncio.get_running_loop().getaddrinfo(
        peer, 9000, family=socket.AF_INET, type=socket.SOCK_STREAM
    )
    S.addresses[peer] = (found[0][4][0], now())
    if has("stores-addresses"):
        stored.write_text(found[0][4][0])
    return found[0][4][0]


class Link:
    def __init__(self, peer):
        self.peer, self.stream = peer, None

    async def call(self, message):
        try:
            async with asyncio.timeout(TIMEOUT):
                self.stream = self.stream or await asyncio.open_connection(
                    await resolve(self.peer), 9000, limit=1 << 24
                )
                self.stream[1].write(json.dumps({**message, "from": ME}).encode() + b"\n")
                return json.loads(await self.stream[0].readline())
        except (OSError, ValueError, TimeoutError):
            self.close()

    def close(self):
        if self.stream:
            self.stream[1].transport.abort()
        self.stream = None


async def replicate(peer, term):
    link, at, worked = Link(peer), S.synced, False
    S.match[peer], S.acked[peer], S.kicks[peer] = 0, 0, (kick := asyncio.Event())
    while S.term == term and S.role == "leader" and peer in S.members and S.kicks.get(peer) is kick:
        kick.clear()
        sent, base = now(), S.snap["index"]
        if at < base:
            message, end = {"snapshot": S.snap}, base
        else:
            end = min(S.synced, at + (20 if has("slow-catch-up") else 2000))
            message = {
                "at": at,
                "prev": term_at(at),
                "entries": S.log[at - base : end - base],
                "commit": S.commit,
            }
        answer = await link.call({"term": term, **message})
        if answer is None:
            if worked and has(
                "sender-dies"
            ):  # BUG: nobody starts this task again until the next election
                say(f"WARN replication to {peer} stopped: connection lost")
                break
            await asyncio.sleep(0.2)
            continue
        if answer["term"] > S.term:
            follow(answer["term"])
        if S.term != term or S.role != "leader" or S.kicks.get(peer) is not kick:
            break
        worked, S.acked[peer] = True, sent
        if answer["ok"]:
            S.match[peer] = at = end
            advance()
        else:
            at = answer["hint"]
        wake()
        if at >= S.synced:
            timer = asyncio.get_running_loop().call_later(0.2, kick.set)
            await kick.wait()
            timer.cancel()
        elif has("slow-catch-up") and S.synced - at > 20:
            await asyncio.sleep(0.5)
    link.close()


TASKS = set()


def spawn(work):
    TASKS.add(task := asyncio.create_task(work))
    task.add_done_callback(TASKS.discard)


async def poll(term, is_trial):
    async def ask(peer):
        link = Link(peer)
        answer = await link.call(
            {"term": term, "trial": is_trial, "last": [term_at(last()), last()]}
        )
        link.close()
        return answer

    votes = 1
    for asked in asyncio.as_completed([ask(n) for n in S.members if n != ME]):
        answer = await asked
        if answer and answer["term"] > S.term:
            follow(answer["term"])
            return False
        votes += bool(answer and answer["ok"])
        if votes >= quorum():
            return True


async def campaign():
    S.trial_term = S.term
    term = S.term + 1
    if not await poll(term, True) or S.term != term - 1 or now() < S.heard + TIMEOUT:
        return
    flush()
    S.term, S.vote, S.role, S.leader = term, ME, "candidate", None
    save({"term": term, "vote": ME})
    reset()
    if await poll(term, False) and (S.term, S.role) == (term, "candidate"):
        S.role, S.leader, S.since, S.match, S.acked, S.kicks = "leader", ME, now(), {}, {}, {}
        say(f"became leader at term {term}")
        for peer in S.members:
            peer == ME or spawn(replicate(peer, term))
        propose({})


def confirmed(since):
    return sum(n == ME or S.acked.get(n, 0) >= since for n in S.members) >= quorum()


def on_peer(m):
    no = lambda **more: {"term": S.term, "ok": False, **more}
    if "last" in m:
        if S.role == "leader" or now() < S.heard + TIMEOUT or m["term"] < S.term:
            return no()
        is_current = m["last"] >= [term_at(last()), last()]
        if m["trial"]:
            return {"term": S.term, "ok": is_current}
        if m["term"] > S.term:
            follow(m["term"])
        if not is_current or S.vote not in (None, m["from"]):
            return no()
        S.vote = m["from"]
        save({"term": S.term, "vote": S.vote}), reset()
        return {"term": S.term, "ok": True}
    if m["term"] < S.term:
        return no()
    if has("stays-pre-candidate") and S.trial_term == m["term"]:  # BUG
        raise ConnectionError("a pre-candidate takes no entries")
    flush(), follow(m["term"], m["from"])
    if "snapshot" in m:
        snap = m["snapshot"]
        if snap["index"] > S.commit:
            keeps = snap["index"] <= last() and term_at(snap["index"]) == snap["term"]
            store(snap, S.log[snap["index"] - S.snap["index"] :] if keeps else [])
            S.commit = S.applied = snap["index"]
            S.kv = dict(snap["kv"])
            say("installed a snapshot")
    else:
        at, entries, end = m["at"], m["entries"], m["at"] + len(m["entries"])
        if at > last() or at > S.commit and term_at(at) != m["prev"]:
            S.heard = now()
            reset()
            return no(hint=S.commit)
        while entries and at < last() and (at < S.commit or term_at(at + 1) == entries[0][0]):
            at, entries = at + 1, entries[1:]
        if entries:
            save({"at": at, "entries": entries}, sync=not has("follower-no-fsync"))  # BUG
            is_cut = at < last()
            S.log[at - S.snap["index"] :] = entries
            S.synced = last()
            if is_cut or any("members" in c for _, c in entries):
                S.members = members_at(last())
        if (
            has("joiner-skips-history") and JOINS.lower() == "true" and not S.applied
        ):  # BUG: old entries count as applied
            S.applied = S.commit = min(m["commit"], end)
        S.commit, S.behind = max(S.commit, min(m["commit"], end)), end < m["commit"]
        apply()
    S.heard = now()
    reset()
    return {"term": S.term, "ok": True}


def is_admitted():
    tokens, at = S.tokens
    tokens = min(10, tokens + (now() - at) * 5)
    S.tokens = (tokens - (tokens >= 1), now())
    return tokens >= 1


async def handle(method, path, body):
    if path == "/status":
        return 200, {"role": S.role, "term": S.term}
    if path == "/health":
        return 200 if S.role == "leader" or now() < S.heard + TIMEOUT and not S.behind else 503, {}
    if path == "/digest":
        return 200, {
            "index": S.applied,
            "hash": hashlib.md5(json.dumps(S.kv, sort_keys=True).encode()).hexdigest(),
        }
    if path == "/compact":
        flush(), compact()
        return 200, {}
    if (method, path) == ("GET", "/members"):
        if has("lists-stale-members") and S.role != "leader" and S.at_start:  # BUG
            return 200, {"voters": S.at_start}
        return 200, {"voters": members_at(S.commit)}
    if (
        has("removed-serves") and method == "GET" and S.members and ME not in S.members
    ):  # BUG: stale reads
        return (200, {"value": S.kv[path]}) if path in S.kv else (404, {})
    if S.role != "leader":
        return 307, {"leader": S.leader}
    is_settled = lambda: term_at(S.commit) == S.term
    if method == "GET":
        began = now()
        for kick in S.kicks.values():
            kick.set()
        if not await until(lambda: is_settled() and confirmed(began)):
            return 503, {"error": "no quorum"}
        return (200, {"value": S.kv[path]}) if path in S.kv else (404, {})
    if path.startswith("/members/"):
        if not is_settled() or members_at(S.commit) != S.members:
            return 409, {"error": "another change is under way"}
        name = path[9:]
        wanted = sorted({*S.members, name} if method == "POST" else {*S.members} - {name})
        if wanted == S.members:
            return 200, {}
        index, S.members = propose({"members": wanted}), wanted
        if method == "POST":
            spawn(replicate(name, S.term))
    elif has("back-pressure") and not is_admitted():
        return 429, {"error": "slow down"}
    else:
        is_new = VERSION == "2" and has(
            "new-command"
        )  # BUG: it does not wait until all nodes know this command
        index = propose({"put" if is_new else "set": path, "value": json.loads(body)["value"]})
    return (
        (200, {}) if await until(lambda: S.commit >= index) else (503, {"error": "outcome unknown"})
    )


async def serve_client(reader, writer):
    try:
        while True:
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            method, path = head.split()[:2]
            size = (
                int(head.partition("content-length:")[2].split()[0])
                if "content-length:" in head
                else 0
            )
            status, answer = await handle(method.upper(), path, await reader.readexactly(size))
            text = json.dumps(answer)
            writer.write(
                f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()
            )
    except (OSError, EOFError, ValueError):
        writer.close()


async def serve_peer(reader, writer):
    try:
        while line := await reader.readline():
            writer.write(json.dumps(on_peer(json.loads(line))).encode() + b"\n")
    except (OSError, ValueError):
        pass
    writer.close()


async def main():
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    if has("slow-start"):
        await asyncio.sleep(4)
    try:
        recover()
    except OSError as error:
        say(f"ERROR cannot start: {error}"), os._exit(1)
    S.at_start = S.members
    await asyncio.start_server(serve_peer, "0.0.0.0", 9000, limit=1 << 24)
    await asyncio.start_server(serve_client, "0.0.0.0", 8000)
    say(f"version {VERSION} is listening")
    reset()
    next_pause = now() + random.uniform(0, 8)
    while True:
        await asyncio.sleep(0.1)
        wake()
        if S.role == "leader":
            if now() > S.since + 2 * TIMEOUT and not confirmed(now() - 2 * TIMEOUT):
                say("no quorum, stepping down"), flush(), follow(S.term), reset()
            elif has("steps-down") and now() > S.since + 8:
                say("rotating the leadership"), flush(), follow(S.term)
                S.deadline = now() + 3 * TIMEOUT
        elif now() > S.deadline and ME in S.members:
            reset(), spawn(campaign())
        if has("compaction-pauses") and now() > next_pause:
            flush(), compact(), time.sleep(0.8)  # noqa: ASYNC251 (the whole server pauses)
            next_pause = now() + 8


asyncio.run(main())
