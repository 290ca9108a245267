"""Crashes in the way that its argument names."""

import asyncio
import ctypes
import faulthandler
import os
import sys


def append(index: int, bug: str) -> None:
    assert bug != "assert", f"entry {index} follows a gap"
    if bug == "raise":
        raise RuntimeError(f"entry {index} has an old term")
    if bug == "segv":
        faulthandler.enable()
        ctypes.string_at(0)
    os.environ[f"key-{index}"]


async def replicate() -> None:
    append(os.getpid(), "assert")


async def serve() -> None:
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(replicate())


if sys.argv[1] == "group":
    asyncio.run(serve())
append(os.getpid(), sys.argv[1])
