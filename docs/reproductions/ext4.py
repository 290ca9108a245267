#!/usr/bin/env python3
"""Repeats the power-loss findings of docs/findings.md on real ext4, without Faultline.

Needs root, for loop devices, and the server on PATH. Runs in private mount, network and process
namespaces, and prints one line for each run.
"""

import argparse
import fcntl
import os
import pathlib
import socket
import struct
import sys
import tempfile

import first_start
import lost_writes
from machine import Machine

CASES = {  # with the number of machines
    "consul": (first_start.consul, 1),
    "nomad": (first_start.nomad, 1),
    "rabbitmq": (first_start.rabbitmq, 1),
    "zookeeper": (first_start.zookeeper, 3),
    "nats": (lost_writes.nats, 3),
    "nats-one-node": (lost_writes.nats_one_node, 3),
    "nats-work-queue": (lost_writes.nats_work_queue, 3),
    "redis": (lost_writes.redis, 1),
    "seaweedfs": (lost_writes.seaweedfs, 2),
}
INSIDE = "FAULTLINE_EXT4_INSIDE"
SIOCSIFFLAGS, UP_LOOPBACK_RUNNING = 0x8914, 0x49


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", choices=CASES)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=5.5, help="until the power fails")
    parser.add_argument("--mount", default="defaults", help="options, such as noauto_da_alloc")
    parser.add_argument("--sync", action="store_true", help="NATS and Redis sync every write")
    return parser.parse_args()


def enter_namespaces() -> None:
    if os.getpid() != 1 or INSIDE not in os.environ:
        unshare = ["unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc"]
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], os.environ | {INSIDE: "1"})
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", UP_LOOPBACK_RUNNING))


def run_once(options: argparse.Namespace) -> str:
    case, count = CASES[options.case]
    with tempfile.TemporaryDirectory() as directory:
        machines: list[Machine] = []
        try:
            for number in range(1, count + 1):
                machines.append(Machine(pathlib.Path(directory), number, options.mount))
            return case(machines, options)
        except OSError:
            for machine in machines:
                if machine.log.exists():
                    print(machine.log.read_text()[-2000:], file=sys.stderr)
            raise
        finally:
            for machine in machines:
                machine.unmount()


def main() -> None:
    options = parse_options()
    if os.geteuid() != 0:
        sys.exit("run this as root: it mounts image files")
    enter_namespaces()
    for _ in range(options.runs):
        print(run_once(options), flush=True)


if __name__ == "__main__":
    main()
