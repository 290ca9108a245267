"""Servers on the loopback interface, and HTTP requests to them."""

import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")


class Servers:
    """Processes, by the port at which they serve clients."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, port: int, *command: str) -> None:
        with open(self.home / f"{port}.log", "ab") as log:
            self.processes[port] = subprocess.Popen(command, cwd=self.home, stdout=log, stderr=log)

    def signal(self, port: int, number: int) -> None:
        self.processes[port].send_signal(number)

    def kill(self, port: int) -> None:
        self.processes[port].kill()
        self.processes[port].wait()


@contextmanager
def temporary_servers() -> Iterator[Servers]:
    with tempfile.TemporaryDirectory() as home:
        servers = Servers(Path(home))
        try:
            yield servers
        finally:
            for port in servers.processes:
                servers.kill(port)


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        held = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [listener.getsockname()[1] for listener in held]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def request(
    port: int,
    method: str,
    path: str,
    body: str | None = None,
    headers: dict[str, str] | None = None,
    timeout: float = 20,
) -> tuple[int, str]:
    """Returns the status and the body. The status is 0 if there is no response."""
    connection = HTTPConnection("127.0.0.1", port, timeout=timeout)
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, HTTPException):
        return 0, ""
    finally:
        connection.close()


def until(attempt: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + 90
    while not (result := attempt()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.2)
    return result
