"""A follower of ovsdb-server 3.1.0 cannot start after a write to its database file has failed.

usage: ovsdb_failed_write.py    (with ovsdb-server, ovsdb-tool and ovsdb-client on PATH)

RLIMIT_FSIZE acts as a nearly full disk during one transaction: the log entry does not fit, but
the short record of the commit index does. The control has no limit. Exits with 0 if reproduced.
"""

import json
import resource
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

SCHEMA = {"name": "kv", "version": "1.0.0", "tables": {"T": {"columns": {"v": {"type": "string"}}}}}


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True, capture_output=True, timeout=60)


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"tcp:127.0.0.1:{listener.getsockname()[1]}"


def follower_restarts(fail_write: bool) -> bool:
    with ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))

        def start(node: int) -> subprocess.Popen[str]:
            server = subprocess.Popen(
                ["ovsdb-server", "-vconsole:warn", "-vsyslog:off", "--no-self-confinement"]
                + [f"--unixctl={home}/{node}.ctl", f"--remote=punix:{home}/{node}.sock"]
                + [f"{home}/{node}.db"],
                stderr=subprocess.PIPE,
                text=True,
                restore_signals=False,  # SIGXFSZ stays ignored, so the write returns EFBIG
            )
            stack.enter_context(server)
            stack.callback(server.kill)
            return server

        def wait_until_connected(node: int) -> None:
            run("ovsdb-client", "wait", f"unix:{home}/{node}.sock", "kv", "connected")

        def insert(value: str) -> None:
            request = json.dumps(["kv", {"op": "insert", "table": "T", "row": {"v": value}}])
            run("ovsdb-client", "transact", f"unix:{home}/0.sock", request)
            time.sleep(1)

        (home / "schema").write_text(json.dumps(SCHEMA))
        leader = free_address()
        run("ovsdb-tool", "create-cluster", home / "0.db", home / "schema", leader)
        start(0)
        wait_until_connected(0)
        for node in (1, 2):
            run("ovsdb-tool", "join-cluster", home / f"{node}.db", "kv", free_address(), leader)
            follower = start(node)
            wait_until_connected(node)
        insert("before")

        limits = resource.prlimit(follower.pid, resource.RLIMIT_FSIZE)
        if fail_write:
            size = (home / "2.db").stat().st_size
            resource.prlimit(follower.pid, resource.RLIMIT_FSIZE, (size + 500, limits[1]))
        insert("x" * 1000)
        resource.prlimit(follower.pid, resource.RLIMIT_FSIZE, limits)
        insert("after")

        assert follower.poll() is None, "the follower should survive the failed write"
        follower.terminate()
        print(follower.communicate()[1], end="")
        try:
            print(start(2).communicate(timeout=3)[1], end="")
        except subprocess.TimeoutExpired:
            wait_until_connected(2)
            return True
        return False


if __name__ == "__main__":
    control = follower_restarts(fail_write=False)
    print(f"control: the follower restarts: {control}")
    faulty = follower_restarts(fail_write=True)
    print(f"failed write: the follower restarts: {faulty}")
    sys.exit(0 if control and not faulty else 1)
