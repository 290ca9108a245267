"""ZooKeeper never starts again if a write fails while it repairs its epoch after a power loss.

usage: zookeeper_failed_repair.py [CLASSPATH]    (exits with 0 if reproduced)

ZooKeeper renames currentEpoch.tmp without syncing the directory, so a power loss can undo that. The
script undoes it by hand. RLIMIT_FSIZE then fails the writes of one start, like a full disk. The
control leaves out that start.
"""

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


def opens_session(port: int) -> bool:
    """A new session is a transaction, so it puts the current epoch into the log."""
    request = struct.pack(">iqiqi16x", 0, 0, 10_000, 0, 16)
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(struct.pack(">i", len(request)) + request)
            return bool(connection.recv(1))
    except OSError:
        return False


def starts(servers: Servers, port: int) -> bool:
    servers.start(port, *SERVER)
    process = servers.processes[port]
    until(lambda: opens_session(port) or process.poll() is not None)
    is_running = process.poll() is None
    servers.kill(port)
    return is_running


def starts_after_power_loss(with_full_disk: bool) -> bool:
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
        if starts(servers, port):
            return True
        log = (servers.home / f"{port}.log").read_text().splitlines()
        print(next(line for line in log if "older than the last zxid" in line))
        return False


if __name__ == "__main__":
    print("control: it starts:", control := starts_after_power_loss(False), flush=True)
    print("after one start on a full disk: it starts:", result := starts_after_power_loss(True))
    sys.exit(0 if control and not result else 1)
