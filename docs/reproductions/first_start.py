"""The power fails soon after the first start of a server. Does it start again?"""

import argparse
import re
import socket
import struct
import time
from collections.abc import Callable
from functools import partial

from machine import Machine, lose_power, wait_for

ZOOKEEPER_CLASSES = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"


def consul(machines: list[Machine], options: argparse.Namespace) -> str:
    (machine,) = machines
    machine.commands = [[
        "consul", "agent", "-server", "-bootstrap", f"-bind={machine.address}",
        f"-data-dir={machine.data}", "-hcl=disable_update_check=true",
    ]]
    start(machines, lambda: "cluster leadership acquired" in machine.log.read_text())
    return restart(machines, options, "cluster leadership acquired", "uuid string is wrong length")


def nomad(machines: list[Machine], options: argparse.Namespace) -> str:
    (machine,) = machines
    addresses = "\n".join(f'{port} = "{machine.address}"' for port in ("http", "rpc", "serf"))
    config = machine.file("nomad.hcl", f"""
        disable_update_check = true
        advertise {{\n{addresses}\n}}
        consul {{\nauto_advertise = false\nserver_auto_join = false\n}}
    """)
    machine.commands = [[
        "nomad", "agent", "-server", "-bootstrap-expect=1", f"-bind={machine.address}",
        f"-data-dir={machine.data}", f"-config={config}",
    ]]
    start(machines, lambda: "initialized keyring" in machine.log.read_text())
    return restart(machines, options, "cluster leadership acquired", "uuid string is wrong length")


def rabbitmq(machines: list[Machine], options: argparse.Namespace) -> str:
    (machine,) = machines
    config = machine.file("rabbitmq.conf", "log.console = true\nlog.file = false\n")
    machine.commands = [[
        "env", f"HOME={machine.data}", "RUNNING_UNDER_SYSTEMD=true",
        "RABBITMQ_NODENAME=rabbit@localhost", f"RABBITMQ_CONFIG_FILE={config}",
        f"RABBITMQ_MNESIA_BASE={machine.data}/db", f"RABBITMQ_LOG_BASE={machine.data}/log",
        f"RABBITMQ_ENABLED_PLUGINS_FILE={machine.file('plugins', '[].')}",
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-setcookie test +sbwt none", "rabbitmq-server",
    ]]
    start(machines, lambda: "Server startup complete" in machine.log.read_text())
    return restart(machines, options, "Server startup complete", r"case_clause,\{ok,\[\]\}")


def zookeeper(machines: list[Machine], options: argparse.Namespace) -> str:
    servers = "".join(f"server.{m.number}={m.address}:2888:3888\n" for m in machines)
    for machine in machines:
        (machine.data / "myid").write_text(str(machine.number))
        machine.sync()
        config = machine.file("zoo.cfg", (
            "tickTime=2000\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\nclientPort=2181\n"
            f"clientPortAddress={machine.address}\ndataDir={machine.data}\n{servers}"
        ))
        machine.commands = [[
            "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", ZOOKEEPER_CLASSES,
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", config,
        ]]
    start(machines, lambda: all(map(opens_session, machines)))
    return restart(machines, options, "LOOKING", "No snapshot found, but there are log entries")


def opens_session(machine: Machine) -> bool:
    """A new session is a transaction, so ZooKeeper syncs its log."""
    with socket.create_connection((machine.address, 2181), timeout=5) as connection:
        connection.sendall(struct.pack(">iiqiqi", 44, 0, 0, 10000, 0, 16) + bytes(16))
        return bool(connection.recv(4))


def start(machines: list[Machine], ready: Callable[[], bool]) -> None:
    for machine in machines:
        machine.start()
    wait_for(ready)


def restart(machines: list[Machine], options: argparse.Namespace, started: str, error: str) -> str:
    def outcome(machine: Machine) -> str | None:
        running, log = machine.running(), machine.log.read_text()
        if running:
            return "starts" if started in log else None
        found = re.search(error, log)
        return f"exits with `{found[0]}`" if found else f"exits with another error: {log[-500:]}"

    time.sleep(options.seconds)
    lose_power(machines)
    for machine in machines:
        machine.start()
    return "; ".join(f"n{m.number} {wait_for(partial(outcome, m))}" for m in machines)
