"""Redis and Valkey cannot start after one sync of a directory has failed in a rewrite of the log.

usage: redis_failed_rewrite.py [SERVER]    (needs cc and redis-server; exits with 0 if reproduced)

The server is unmodified. A preloaded library fails the sync. The control runs without it.
"""

import socket
import subprocess
import sys
from contextlib import suppress

from loopback import Servers, free_ports, temporary_servers, until

# Fails the first sync of a directory after the rewrite has renamed its new base file into place.
FAILING_SYNC = r"""
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_armed;

int rename(const char *from, const char *to) {
    is_armed |= strstr(to, ".2.base.") != NULL;
    return syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int fdatasync(int file) {
    struct stat status;
    if (is_armed && fstat(file, &status) == 0 && S_ISDIR(status.st_mode)) {
        is_armed = 0;
        errno = EIO;
        return -1;
    }
    return syscall(SYS_fdatasync, file);
}
"""


def ask(port: int, command: str) -> str:
    """Returns the response, or nothing if the server does not listen."""
    with suppress(OSError), socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(f"{command}\r\nQUIT\r\n".encode())
        return connection.makefile().read()
    return ""


def start(servers: Servers, port: int, *command: str) -> bool:
    """Returns whether the server has loaded its data, as opposed to exiting."""
    options = ["--port", str(port), "--bind", "127.0.0.1", "--appendonly", "yes"]
    servers.start(port, *command, *options)
    process = servers.processes[port]
    until(lambda: process.poll() is not None or "PONG" in ask(port, "PING"))
    return process.poll() is None


def restarts_after_rewrite(server: str, sync_fails: bool) -> bool:
    [port] = free_ports(1)
    with temporary_servers() as servers:
        library = servers.home / "failing_sync.so"
        cc = ["cc", "-shared", "-fPIC", "-x", "c", "-o", str(library), "-"]
        subprocess.run(cc, input=FAILING_SYNC, text=True, check=True)
        preload = ["env", f"LD_PRELOAD={library}"] if sync_fails else []
        assert start(servers, port, *preload, server)
        ask(port, "SET a 1")
        assert "started" in ask(port, "BGREWRITEAOF")
        until(lambda: "aof_rewrite_in_progress:0" in ask(port, "INFO persistence"))

        ask(port, "SHUTDOWN")
        servers.processes[port].wait()
        has_started = start(servers, port, server)
        print((servers.home / f"{port}.log").read_text().splitlines()[-1])
        return has_started


if __name__ == "__main__":
    program = sys.argv[1] if len(sys.argv) > 1 else "redis-server"
    control = restarts_after_rewrite(program, sync_fails=False)
    after_error = restarts_after_rewrite(program, sync_fails=True)
    print(f"it restarts without an error: {control}; after one failed sync: {after_error}")
    sys.exit(0 if control and not after_error else 1)
