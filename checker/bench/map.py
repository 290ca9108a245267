#!/usr/bin/env python3
"""map.py FAULTLINE [RECORDS]: times `check --map` against the same history in the native format.

Exits with 1 if the map takes more than five times as long. RECORDS defaults to a million.
"""

from __future__ import annotations

import json
import random
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

RATIO_MAX = 5
MAP = """\
client: who
op: verb
key: k
start: t0
end: t1
unit: us
ok: status == 200
operations:
  put: { argument: data }
  get: { result: output.value if output.found else none }
"""


def records(count: int) -> Iterator[str]:
    """Yields a valid history of ten overlapping clients on 1,000 keys, with unique values."""
    generator = random.Random(1)
    state: dict[str, int] = {}
    for number in range(count):
        key, start = f"k{generator.randrange(1000)}", 10 * number + 1
        record = {"who": number % 10, "k": key, "t0": start, "t1": start + 85, "status": 200}
        if generator.getrandbits(1):
            state[key] = number
            record.update(verb="put", data=number)
        else:
            record.update(verb="get", output={"value": state.get(key, 0), "found": key in state})
        yield json.dumps(record, separators=(",", ":")) + "\n"


def measure(command: list[str | Path]) -> tuple[float, float]:
    """Returns the seconds that a command takes, and its seconds of CPU time."""
    start, before = time.monotonic(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - start, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def main(program: str, count: str = "1000000") -> int:
    with tempfile.TemporaryDirectory() as directory:
        own, native, rules = (Path(directory, name) for name in ("own", "h.jsonl", "map.yaml"))
        own.write_text("".join(records(int(count))))
        rules.write_text(MAP)
        measure([program, "convert", own, "--map", rules, "-o", native])
        plain = min(measure([program, "check", "-q", native]) for _ in range(3))
        mapped = min(measure([program, "check", "-q", own, "--map", rules]) for _ in range(3))
    for clock, ours, theirs in zip(("wall", "CPU"), plain, mapped):
        print(f"{clock}: native {ours:.2f} s, --map {theirs:.2f} s, ratio {theirs / ours:.1f}")
    return int(mapped[0] > RATIO_MAX * plain[0])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if sys.argv[1:] else __doc__)
