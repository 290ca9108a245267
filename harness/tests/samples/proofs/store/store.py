"""One server with a log and a snapshot. store.py ADDRESS DATA VERSION TRAITS; search for `has(`."""

import asyncio
import errno
import json
import os
import signal
import sys
import time
from pathlib import Path

ADDRESS, DATA, VERSION, TRAITS = sys.argv[1:5]
has = TRAITS.split(",").__contains__
LOG, SNAPSHOT = DATA + "/log", DATA + "/snapshot"
now, kv, state = time.monotonic, {}, {"tokens": (100, 0)}


def say(text):
    print(text, flush=True)


def compact():
    with open(SNAPSHOT + ".new", "w") as file:
        json.dump(
            {"format": 2, "keys": kv} if VERSION == "2" and has("new-format") else {"data": kv},
            file,
        )
        file.flush()
        if not has("snapshot-not-synced"):  # BUG
            os.fsync(file.fileno())
    os.rename(SNAPSHOT + ".new", SNAPSHOT)
    directory = os.open(DATA, os.O_RDONLY)
    os.fsync(directory), os.close(directory)
    os.ftruncate(log, 0), os.fsync(log)


def write(key, value):
    line = json.dumps([key, value]).encode() + b"\n"
    try:
        if has("buffers-one"):  # BUG: the last write waits in memory for the next one
            line, state["held"] = state.get("held", b""), line
        os.write(log, line)
        if not has("timed-fsync") and not has("never-syncs"):  # BUG
            os.fsync(log)
    except OSError as error:
        say(f"ERROR cannot write the log: {error}")
        is_ignored = has("ignores-sync-errors") and error.errno == errno.EIO  # BUG
        if not is_ignored and not has("ignores-disk-errors"):  # BUG
            os._exit(1)
    kv[key] = value


def handle(method, path, body):
    if path == "/compact":
        compact()
        return 200, {}
    if has("loading") and now() < started + 6:
        return 503, {"error": "loading"}
    is_throttled = has("throttles-after-restart") and was_restarted  # BUG
    if has("back-pressure") or is_throttled:
        # A bucket of 100 requests, which refills with 15 a second.
        tokens = min(100, state["tokens"][0] + (now() - state["tokens"][1]) * 15)
        state["tokens"] = (tokens - (tokens >= 1), now())
        if tokens < 1:
            return 429, {"error": "slow down"}
    if method == "GET" and was_restarted and path in oldest:
        if has("loads-old-keys-late") and now() < started + 30:
            return 503, {"error": "loading"}
        if has("cannot-read-old-keys"):  # BUG
            return 500, {"error": "checksum mismatch"}
    if method == "GET":
        return (200, {"value": kv[path]}) if path in kv else (404, {})
    if method != "PUT":
        return 405, {}
    began, old = now(), kv.get(path)
    write(path, json.loads(body)["value"])
    if now() > began + 0.08 and has("refuses-slow-write"):  # BUG: the write has taken effect
        return 429, {"error": "timeout"}
    if now() > began + 0.08 and has("undoes-slow-write"):  # BUG: the client is told otherwise
        kv[path] = old
    state["undo"] = (path, old)
    return 200, {}


def abandon(undo):
    """Ends the session of a client that has been silent."""
    if has("undoes-last-write") and undo:  # BUG: it was acknowledged
        kv[undo[0]] = undo[1]
    if has("drops-session-keys"):  # BUG: they were not ephemeral
        kv.clear()


async def serve(reader, writer):
    undo, loop = None, asyncio.get_running_loop()
    timer = loop.call_soon(lambda: None)
    try:
        while True:
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            method, path = head.split()[:2]
            size = (
                int(head.partition("content-length:")[2].split()[0])
                if "content-length:" in head
                else 0
            )
            status, answer = handle(method.upper(), path, await reader.readexactly(size))
            undo = state.pop("undo", undo)
            timer.cancel()
            timer = loop.call_later(1.5, abandon, undo)
            text = json.dumps(answer)
            writer.write(
                f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()
            )
    except (OSError, EOFError, ValueError):
        timer.cancel()
        writer.close()


async def shut_down():
    if has(
        "shutdown-loses"
    ):  # BUG: it saves its state, drains its clients, and then deletes the log
        compact()
        await asyncio.sleep(0.5)
        os.ftruncate(log, 0)
    if has("drains"):  # like a pod that waits for its load balancer
        await asyncio.sleep(8)
    os._exit(143 if has("exits-143") else 0)


async def main():
    asyncio.get_running_loop().add_signal_handler(
        signal.SIGTERM, lambda: state.update(end=asyncio.create_task(shut_down()))
    )
    await asyncio.start_server(serve, ADDRESS, 8000, backlog=4096)
    if was_restarted and has("truncates-before-snapshot"):  # BUG: the order is wrong
        os.ftruncate(log, 0)
        asyncio.get_running_loop().call_later(2, compact)
    if was_restarted and has("moves-snapshot-away") and os.path.exists(SNAPSHOT):  # BUG
        os.rename(SNAPSHOT, SNAPSHOT + ".loading")
        asyncio.get_running_loop().call_later(2, compact)
    next_pause, next_line = now() + 5, 0
    while True:
        before = now()
        await asyncio.sleep(0.05)
        was_paused = now() > before + 1.5
        if was_paused and has("expires-in-pause"):  # BUG: no client has renewed its keys
            kv.clear()
        if was_paused and has("reloads-after-pause"):  # BUG: the watchdog forgets the log
            kv.update(json.loads(Path(SNAPSHOT).read_text())["data"])
        if has("timed-fsync"):
            os.fsync(log)
        if has("compaction-pauses") and now() > next_pause:
            compact(), time.sleep(1.5)  # noqa: ASYNC251 (the whole server pauses)
            next_pause = now() + 5
        if has("counts-panics") and now() > next_line:
            say(f"INFO requests ok: {len(kv)}, timeout: 0, panic: 0")
            next_line = now() + 5
        if has("verbose"):
            say(
                "\n".join(
                    f"{time.time():.3f} DEBUG store: scanned segment {i} of key range {now()} "
                    + "x" * 60
                    for i in range(1200)
                )
            )
        if has("asserts-late") and now() > started + 8 and not state.get("has asserted"):
            say("AssertionError: index and log disagree")
            state["has asserted"] = True


if has("mentions-panic"):
    say(
        'level=info msg="panic handler installed" on_panic=abort healthy_panic_threshold=50 assertions=enabled'
    )
    say(
        "INFO sysctl kernel.panic = 10, vm.panic_on_oom = 0; JVM flags: -XX:+ExitOnOutOfMemoryError"
    )
if has("slow-start"):
    time.sleep(12)
was_restarted = os.path.exists(LOG)
if os.path.exists(SNAPSHOT):
    snapshot = json.loads(Path(SNAPSHOT).read_text())
    # BUG: it starts empty on a snapshot of version 1
    if VERSION == "2" and has("forgets-old-format"):
        snapshot.pop("data", None)
    kv.update(
        snapshot.get("data", {})
        if VERSION == "1"
        else snapshot.get("keys", snapshot.get("data", {}))
    )
if has("new-log") and VERSION == "2":  # BUG: version 1 does not know this file
    if os.path.exists(LOG):
        os.rename(LOG, LOG + "-2")
    LOG += "-2"
log = os.open(LOG, os.O_RDWR | os.O_APPEND | os.O_CREAT)
lines = [line for line in Path(LOG).read_bytes().splitlines(keepends=True) if line.endswith(b"\n")]
good = sum(map(len, lines))
if has("skips-first-segment"):  # BUG: the replay begins at segment 1, and a segment has 10 records
    lines = lines[10:]
kv.update(map(json.loads, lines))
os.ftruncate(log, good), os.fsync(log), os.fsync(os.open(DATA, os.O_RDONLY))
oldest = {key for key in kv if 100 <= int(key.removeprefix("/k")) < 200}
started = now()
say(f"version {VERSION} is listening")
asyncio.run(main())
