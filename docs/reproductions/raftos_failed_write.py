"""raftos forgets all keys if one write of its state machine fails.

usage: raftos_failed_write.py    (exits with 0 if reproduced)

The library is unmodified. RLIMIT_FSIZE fails the leader's writes for a second, like a full disk.
The control does the same without the limit.
"""

import asyncio
import logging
import multiprocessing
import resource
import socket
import sys
import tempfile
from multiprocessing.connection import Connection

# raftos was written for Python 3.7.
Queue = asyncio.Queue
vars(asyncio.futures)["InvalidStateError"] = asyncio.InvalidStateError
vars(asyncio)["Queue"] = lambda loop=None: Queue()

import raftos
from raftos.serializers import JSONSerializer
from raftos.state import State


async def lead(own: str, peers: set[str], home: str, limit: int) -> int | None:
    raftos.configure({"log_path": home, "serializer": JSONSerializer})
    await raftos.register(own, cluster=peers)
    await raftos.wait_until_leader(own)
    await State.set_value("a", 1)
    write = asyncio.ensure_future(State.set_value("b", 2))
    await asyncio.sleep(0)  # the entry is now in the log, but not applied
    resource.setrlimit(resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
    await asyncio.sleep(1)
    resource.setrlimit(resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    await write
    try:
        return int(await State.get_value("a"))
    except KeyError:
        return None


def serve(own: str, peers: set[str], home: str, limit: int, pipe: Connection) -> None:
    logging.disable()
    pipe.send(asyncio.run(lead(own, peers, home, limit)))


def free_address() -> str:
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{probe.getsockname()[1]}"


def read_back(limit: int) -> object:
    nodes = {free_address() for _ in range(3)}
    results, pipe = multiprocessing.Pipe()
    with tempfile.TemporaryDirectory() as home:
        try:
            for node in nodes:
                arguments = (node, nodes - {node}, home, limit, pipe)
                multiprocessing.Process(target=serve, args=arguments).start()
            assert results.poll(60), "timed out"
            return results.recv()
        finally:
            for process in multiprocessing.active_children():
                process.kill()
                process.join()


if __name__ == "__main__":
    print("control: a =", control := read_back(resource.RLIM_INFINITY), flush=True)
    print("after a failed write of b: a =", value := read_back(0))
    sys.exit(0 if (control, value) == (1, None) else 1)
