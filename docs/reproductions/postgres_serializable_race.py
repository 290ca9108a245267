"""PostgreSQL commits three SERIALIZABLE transactions that no serial order explains (G2-item).

usage: python3 postgres_serializable_race.py BINDIR    (not as root; exits with 0 if reproduced)

BINDIR has pg_ctl and psql, as in /usr/lib/postgresql/15/bin. The script starts a temporary server
on a Unix socket, and removes it afterwards. The server is unmodified, and has its default settings
except for a larger max_locks_per_transaction.

The tables x and y have one row each, with the value 0.

     pivot          writer                 reader
  1  reads x = 0
     sets y = 1
  2                 sets x = 1
                    sends COMMIT, and
                    becomes visible
  3                                        reads x = 1
  4  commits
  5                 COMMIT returns
  6                                        reads y, and commits

Expected: a serialization failure in step 6.
Actual, on 15.18 and 18.6: the reader gets y = 0, and all three commit. But the pivot must precede
the writer (old x), the writer the reader (new x), and the reader the pivot (old y).

Steps 3 and 4 must fit into the end of the writer's COMMIT. To make time for them, the writer holds
many advisory locks, which it releases just before its predicate locks. Nobody else asks for them.

The control takes the same locks, but waits for step 5 before step 4. Its reader fails as expected.

Likely cause, from reading src/backend/storage/lmgr/predicate.c of 15.18 (we tested no patch):
the writer is visible after ProcArrayEndTransaction(), but gets SXACT_FLAG_COMMITTED only later, in
ReleasePredicateLocks().

* In step 4, the pivot runs ReleasePredicateLocks(). The writer does not have that flag yet, so the
  pivot does not get SXACT_FLAG_CONFLICT_OUT. The conflict remains in its outConflicts.
* In step 5, the writer runs it, and releases that conflict, because the pivot has committed.
* In step 6, OnConflict_CheckForSerializationFailure() finds neither the flag nor the conflict.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

ATTEMPTS = 10
LOCKS = 300_000
BEGIN = "begin isolation level serializable"
SERIALIZATION_FAILURE = "ERROR:  40001"
NOT_SERIALIZABLE = "the reader saw x = 1 and y = 0, and all three committed"
READER_ABORTED = "the reader got a serialization failure"


class Session:
    """A connection, through psql."""

    def __init__(self, bindir: Path, directory: str) -> None:
        command = [str(bindir / "psql"), "-XAt", "-v", "VERBOSITY=sqlstate"]
        command += ["-h", directory, "-U", "postgres", "-d", "postgres"]
        pipe = subprocess.PIPE
        self.psql = subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True, env=environment()
        )

    def send(self, statements: str) -> None:
        print(f"{statements};\n\\echo END", file=self.psql.stdin, flush=True)

    def receive(self) -> list[str]:
        assert self.psql.stdout
        lines: list[str] = []
        for line in self.psql.stdout:
            if line == "END\n":
                return lines
            lines.append(line.strip())
        raise RuntimeError(f"psql has exited: {lines}")

    def run(self, statements: str) -> list[str]:
        self.send(statements)
        return self.receive()

    def close(self) -> None:
        self.psql.terminate()
        self.psql.wait()


def attempt(sessions: list[Session], is_control: bool) -> str:
    """Runs the six steps, and returns what became of the reader."""
    pivot, writer, reader, observer = sessions
    expect(observer.run("update x set v = 0; update y set v = 0"), "UPDATE 1", "UPDATE 1")

    expect(pivot.run(f"{BEGIN}; select v from x; update y set v = 1"), "BEGIN", "0", "UPDATE 1")

    take_locks = f"select count(pg_advisory_xact_lock(i)) from generate_series(1, {LOCKS}) i"
    expect(writer.run(f"{BEGIN}; update x set v = 1"), "BEGIN", "UPDATE 1")
    expect(writer.run(take_locks), str(LOCKS))
    writer.send("commit")
    wait_for_new_x(observer)

    expect(reader.run(f"{BEGIN}; select v from x"), "BEGIN", "1")

    if is_control:
        expect(writer.receive(), "COMMIT")
        expect(pivot.run("commit"), "COMMIT")
    else:
        expect(pivot.run("commit"), "COMMIT")
        expect(writer.receive(), "COMMIT")

    response = reader.run("select v from y; commit")
    if SERIALIZATION_FAILURE in response:
        return READER_ABORTED
    expect(response, "0", "COMMIT")
    return NOT_SERIALIZABLE


def expect(response: list[str], *expected: str) -> None:
    if response != list(expected):
        raise RuntimeError(f"expected {list(expected)}, got {response}")


def wait_for_new_x(observer: Session) -> None:
    """Polls at READ COMMITTED, which takes no predicate locks."""
    deadline = time.monotonic() + 30
    while observer.run("select v from x") != ["1"]:
        if time.monotonic() > deadline:
            raise RuntimeError("the writer's commit did not become visible")


def count_anomalies(sessions: list[Session], is_control: bool) -> int:
    outcomes = [attempt(sessions, is_control) for _ in range(ATTEMPTS)]
    print("control:" if is_control else "race:")
    for outcome in (NOT_SERIALIZABLE, READER_ABORTED):
        print(f"  {outcomes.count(outcome):2} of {ATTEMPTS}: {outcome}")
    return outcomes.count(NOT_SERIALIZABLE)


def environment() -> dict[str, str]:
    """Leaves out variables such as PGHOSTADDR, which would lead psql to another server."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    return {**kept, "LC_ALL": "C"}


def pg_ctl(bindir: Path, directory: str, *arguments: str) -> None:
    command = [str(bindir / "pg_ctl"), "--silent", "-D", f"{directory}/db", *arguments]
    subprocess.run(command, check=True, env=environment())


@contextmanager
def temporary_server(bindir: Path) -> Iterator[str]:
    """Yields the directory of the server's socket."""
    with tempfile.TemporaryDirectory() as directory:
        pg_ctl(bindir, directory, "init", "-o", "-U postgres -A trust --no-sync")
        options = f"-k '{directory}' -c listen_addresses= -c max_locks_per_transaction=4000"
        pg_ctl(bindir, directory, "start", "-l", f"{directory}/log", "-o", options)
        try:
            yield directory
        finally:
            pg_ctl(bindir, directory, "stop", "-m", "immediate")


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("bindir", metavar="BINDIR", type=Path)
    bindir = parser.parse_args().bindir.resolve()
    for program in ("pg_ctl", "psql"):
        if not (bindir / program).exists():
            parser.error(f"there is no {program} in {bindir}")
    if os.geteuid() == 0:
        parser.error("PostgreSQL does not run as root")

    with temporary_server(bindir) as directory, ExitStack() as stack:
        sessions = [stack.enter_context(closing(Session(bindir, directory))) for _ in range(4)]
        print(*sessions[0].run("select version()"))
        for table in ("x", "y"):
            expect(sessions[0].run(f"create table {table} as select 0 as v"), "SELECT 1")
        in_race = count_anomalies(sessions, is_control=False)
        in_control = count_anomalies(sessions, is_control=True)
    return 0 if in_race > 0 and in_control == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
