"""PySyncObj 0.3.17 loses acknowledged writes if a node dies right after its dump.

usage: pysyncobj_lost_writes.py    (exits with 0 if reproduced)

The library is unmodified. An audit hook delays the rename of the dump, like a slow disk, and
SIGSTOP times the kill. The control kills the same node after it has trimmed its journal.
"""

import multiprocessing
import os
import signal
import socket
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from multiprocessing.connection import Connection
from pathlib import Path

from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplList


def wait(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 40
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)


def serve(own: str, peers: set[str], home: Path, pipe: Connection) -> None:
    def delay_rename(event: str, arguments: tuple[str, ...]) -> None:
        if event == "os.rename" and arguments[1].endswith(".dump"):  # in the library's forked child
            wait((home / "rename").exists)

    os.setpgrp()
    sys.addaudithook(delay_rename)
    values = ReplList()
    conf = SyncObjConf(journalFile=f"{home}/{own}.journal", fullDumpFile=f"{home}/{own}.dump")
    raft = SyncObj(own, peers, conf, consumers=[values])
    commands: dict[str, Callable[..., object]] = {
        "append": lambda value: values.append(value, sync=True, timeout=20),
        "read": values.rawData,
        "leads": raft._isLeader,
        "entries": raft._getRaftLogSize,
        "compact": raft.forceLogCompaction,
    }
    while True:
        name, *arguments = pipe.recv()
        pipe.send(commands[name](*arguments))


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


def lost_writes(kill_before_trim: bool) -> list[int]:
    nodes = {free_address() for _ in range(3)}
    processes, pipes = {}, {}

    def start(node: str) -> None:
        pipes[node], pipe = multiprocessing.Pipe()
        arguments = (node, nodes - {node}, home, pipe)
        processes[node] = multiprocessing.Process(target=serve, args=arguments)
        processes[node].start()

    def kill(node: str) -> None:
        os.killpg(processes[node].pid, signal.SIGKILL)
        processes.pop(node).join()

    def ask(node: str, *request: object) -> list[int] | int | None:
        pipes[node].send(request)
        return pipes[node].recv()

    def append(values: range) -> str:
        wait(lambda: any(ask(node, "leads") for node in processes))
        leader = next(node for node in processes if ask(node, "leads"))
        for value in values:
            ask(leader, "append", value)
        wait(lambda: all(values[-1] in ask(node, "read") for node in processes))
        return leader

    with ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.callback(lambda: [kill(node) for node in list(processes)])
        for node in nodes:
            start(node)
        leader = append(range(5))
        victim, behind = nodes - {leader}
        kill(behind)
        ask(victim, "compact")
        wait((home / f"{victim}.dump.tmp").exists)
        append(range(5, 10))  # acknowledged, and in the victim's journal, but not in its dump
        entries = ask(victim, "entries")
        if kill_before_trim:
            os.kill(processes[victim].pid, signal.SIGSTOP)
        (home / "rename").touch()
        wait((home / f"{victim}.dump").exists)
        wait(lambda: kill_before_trim or ask(victim, "entries") < entries)
        time.sleep(0.5)
        kill(victim)
        kill(leader)
        start(victim)
        start(behind)
        final = ask(append(range(10, 11)), "read")
        return [value for value in range(11) if value not in final]


if __name__ == "__main__":
    print("control, killed after the trim: lost", control := lost_writes(False), flush=True)
    print("killed before the trim: lost", lost := lost_writes(True))
    sys.exit(0 if lost and not control else 1)
