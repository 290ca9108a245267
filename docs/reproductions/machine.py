"""A machine that can lose its power: processes, and a real ext4 in an image file.

The image holds what the kernel has sent to the device. A copy of it, taken while the processes
are stopped, is the disk after a power failure. Faultline's disk model takes no part in this.
"""

import contextlib
import http.client
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")


class Machine:
    def __init__(self, directory: pathlib.Path, number: int, options: str) -> None:
        self.number, self.address, self.options = number, f"127.0.0.{number}", options
        self.files = directory / f"n{number}"  # configuration and log, outside the disk under test
        self.data, self.image, self.log = (self.files / name for name in ("data", "image", "log"))
        self.commands: list[list[str]] = []
        self.processes: list[subprocess.Popen[bytes]] = []
        self.data.mkdir(parents=True)
        run("mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0", self.image, "1G")
        self.mount()

    def mount(self) -> None:
        run("mount", "-o", f"loop,{self.options}", self.image, self.data)
        self.synced = time.monotonic()

    def file(self, name: str, content: str) -> str:
        (self.files / name).write_text(content)
        return str(self.files / name)

    def start(self) -> None:
        with self.log.open("w") as log:
            self.processes = [
                subprocess.Popen(
                    command, cwd=self.data, stdout=log, stderr=log, start_new_session=True
                )
                for command in self.commands
            ]

    def running(self) -> bool:
        return all(process.poll() is None for process in self.processes)

    def signal(self, number: int) -> None:
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, number)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        for process in self.processes:
            process.wait()
        self.processes = []

    def sync(self) -> None:
        """Writes everything back, as on a machine that has been idle for a minute."""
        run("sync", "--file-system", self.data)
        self.synced = time.monotonic()

    def unmount(self) -> None:
        self.kill()
        run("umount", "--lazy", self.data)  # Erlang leaves helper processes behind


def lose_power(machines: list[Machine]) -> None:
    """Cuts the power of all machines at once, and mounts their disks again. Starts nothing."""
    for machine in machines:
        machine.signal(signal.SIGSTOP)
    for machine in machines:
        copy_at_rest(machine.image, machine.files / "copy")
    # By default, Linux writes back what is 30 s old: a later failure says little.
    print(f"power fails {time.monotonic() - machines[0].synced:.0f} s after a clean disk:", end=" ")
    for machine in machines:
        machine.unmount()
        (machine.files / "copy").replace(machine.image)
        machine.mount()


def copy_at_rest(image: pathlib.Path, copy: pathlib.Path) -> None:
    """Copies again if the kernel wrote meanwhile: no power failure leaves a mix of two states."""
    while True:
        changed = image.stat().st_mtime_ns
        run("cp", "--sparse=always", image, copy)
        if image.stat().st_mtime_ns == changed:
            return


def run(*command: str | pathlib.Path) -> None:
    subprocess.run(command, check=True, capture_output=True)


def wait_for(attempt: Callable[[], T | None], seconds: float = 180) -> T:
    """Returns the first result that is neither false nor a network error."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if result := attempt():
                return result
        time.sleep(0.2)
    raise TimeoutError(f"no result within {seconds} s")
