"""ZooKeeper never starts again after a failed write, in two ways.

usage: zookeeper_failed_write.py [CLASSPATH]    (exits with 0 if both are reproduced)

RLIMIT_FSIZE fails the writes of one process, like a full disk. The controls have no such limit.
"""

import resource
import socket
import struct
import subprocess
import sys
from pathlib import Path

from loopback import Servers, free_ports, temporary_servers, until

DEBIAN = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"
JAVA = ["java", "-XX:-UsePerfData", "-cp", sys.argv[1] if len(sys.argv) > 1 else DEBIAN]
SERVER = [*JAVA, "org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg"]


def configure(home: Path) -> int:
    """Writes the files of a quorum of one, and returns the port for its clients."""
    client, quorum, election = free_ports(3)
    (home / "myid").write_text("1")
    (home / "zoo.cfg").write_text(
        f"dataDir={home}\ntickTime=500\ninitLimit=20\nsyncLimit=4\nstandaloneEnabled=false\n"
        f"admin.enableServer=false\nserver.1=127.0.0.1:{quorum}:{election};127.0.0.1:{client}\n"
    )
    return client


def exchange(port: int, request: bytes) -> bytes:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(request)
            return connection.recv(4096)
    except OSError:
        return b""


def opens_session(port: int) -> bool:
    """A new session is a transaction, so it puts the current epoch into the log."""
    request = struct.pack(">iqiqi16x", 0, 0, 10_000, 0, 16)
    return bool(exchange(port, struct.pack(">i", len(request)) + request))


def starts(servers: Servers, port: int, quoting: str = "Exception") -> bool:
    """Returns whether the server gets to serve. If it exits instead, prints its error."""
    servers.start(port, *SERVER)
    process = servers.processes[port]
    until(lambda: opens_session(port) or process.poll() is not None)
    is_running = process.poll() is None
    servers.kill(port)
    if not is_running:
        log = (servers.home / f"{port}.log").read_text().splitlines()
        print(next(line for line in reversed(log) if quoting in line))
    return is_running


def starts_after_repair(with_full_disk: bool) -> bool:
    """The start after a power loss repairs the epoch. The script undoes the rename by hand."""
    with temporary_servers() as servers:
        port = configure(servers.home)
        assert starts(servers, port)

        epoch = servers.home / "version-2/currentEpoch"
        older = int(epoch.read_text()) - 1
        epoch.rename(epoch.with_suffix(".tmp"))
        epoch.write_text(str(older))

        if with_full_disk:
            limited = ["prlimit", "--fsize=0", *SERVER]
            subprocess.run(limited, cwd=servers.home, capture_output=True, timeout=60, check=False)
        return starts(servers, port, quoting="older than the last zxid")


def starts_after_new_log(with_full_disk: bool) -> bool:
    """The first transaction after a start creates a log, which stays empty if its write fails."""
    with temporary_servers() as servers:
        port = configure(servers.home)
        assert starts(servers, port)

        servers.start(port, *SERVER)
        until(lambda: b"Mode: leader" in exchange(port, b"srvr"))
        if with_full_disk:
            resource.prlimit(servers.processes[port].pid, resource.RLIMIT_FSIZE, (0, 0))
        opens_session(port)
        servers.kill(port)
        return starts(servers, port, quoting="EOFException")


if __name__ == "__main__":
    results = []
    for case in (starts_after_repair, starts_after_new_log):
        for with_full_disk in (False, True):
            results.append(case(with_full_disk))
            print(f"{case.__name__}({with_full_disk=}): {results[-1]}", flush=True)
    sys.exit(0 if results == [True, False, True, False] else 1)
