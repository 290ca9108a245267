"""Crashes in the way that its argument names."""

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


append(os.getpid(), sys.argv[1])
