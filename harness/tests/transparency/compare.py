#!/usr/bin/python3
"""Runs other projects' test suites on the bare kernel and inside a node, and compares the results.

The node has the power-loss disk, harmless disk faults on every operation, and a wall clock that is
an hour ahead. A difference fails the comparison if it repeats and is not in known.txt.

Needs FUSE, `cargo install pjdfstest fsx`, and CPython's tests (libpython3.11-testsuite on Debian).
As root, pjdfstest also covers owners and permissions.
"""

import argparse
import fcntl
import fnmatch
import json
import os
import re
import shlex
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
QUICK = ["pjdfstest", "fsx-short", "test_mmap", "test_fcntl", "test_fileio"]
CPYTHON = """os posix shutil tempfile fileio file fcntl stat glob pathlib mmap time threading thread
    queue socket select selectors subprocess"""
ALL = ["pjdfstest", "fsx", *(f"test_{name}" for name in CPYTHON.split())]
# Tests that would change the machine or reach beyond it. The privileges are dropped as well.
EXCLUDED = ["test_clock_settime", "test_sethostname", "*VSOCK*"]
UNPRIVILEGED = ["setpriv", "--bounding-set=-sys_time,-sys_admin,-sys_module,-net_admin"]

PJDFSTEST = """
[features]
posix_fallocate = {}
rename_ctime = {}
utime_now = {}
utimensat = {}
[settings]
naptime = 0.01
allow_remount = false
expected_failures = []
[dummy_auth]
entries = [["nobody", "nogroup"], ["daemon", "daemon"]]
"""
FSX_OPERATIONS = """close_open invalidate mapread mapwrite read write truncate fsync fdatasync
    posix_fallocate punch_hole sendfile posix_fadvise copy_file_range"""
FAULTS = [
    *(
        {"disk": {"node": "n1", "on": on, "delay": "1ms", "share": "1%"}}
        for on in ["read", "write", "fsync", "open", "rename"]
    ),
    {"clock": {"node": "n1", "jump": "+1h"}},
    {"disk": {"node": "n1", "on": "open", "files": "gate", "error": "EIO"}},
]


def run_suite(suite, logs):
    """Runs a suite in a new directory within the current one. Returns the outcome of each test."""
    place, log, settings = logs / suite, logs / f"{suite}.log", logs / f"{suite}.toml"
    os.mkdir(suite)
    place.symlink_to(Path(suite).resolve())  # The path of a socket must be short.
    if suite == "pjdfstest":
        settings.write_text(PJDFSTEST)
        command = ["pjdfstest", "-c", settings, "-p", place]
    elif suite.startswith("fsx"):
        weights = "".join(f"{operation} = 1\n" for operation in FSX_OPERATIONS.split())
        settings.write_text(f"[weights]\n{weights}")
        count = "1000" if suite == "fsx-short" else "10000"
        command = ["fsx", "-f", settings, "-N", count, "-S", "1", "-P", logs, "file"]
    else:
        command = [sys.executable, "-m", "test", "-v", "--timeout=600", f"--tempdir={place}"]
        command += [*(f"--ignore={it}" for it in EXCLUDED), suite]
    with log.open("w") as output:
        status = subprocess.call(
            UNPRIVILEGED + command,
            cwd=place,
            env={**os.environ, "TMPDIR": str(place), "NO_COLOR": "1"},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )
    if suite == "pjdfstest":
        found = re.findall(r"^(\S+::\S+) +(ok|skipped|FAILED)$", log.read_text(), re.MULTILINE)
    elif suite.startswith("fsx"):
        found = [("all", "ok" if status == 0 else "FAILED")]
    else:
        found = unittest_outcomes(log.read_text(errors="replace"))
    return {f"{suite} {name}": result for name, result in found}


def unittest_outcomes(log):
    """Reads verbose output, in which a later line about a test overrides an earlier one."""
    test = r"\w+ \(test\.\w+\.(\S+)\)"
    lines = {
        "ok": f"^{test}",
        "skipped": rf"^{test}(?:\n.*)? \.\.\. skipped",
        "FAILED": f"^(?:FAIL|ERROR): {test}",
    }
    found = [(name, it) for it in lines for name in re.findall(lines[it], log, re.MULTILINE)]
    # Without the summary, the last test hung or crashed.
    return found + [("all", "ok" if re.search(r"^Ran \d+ test", log, re.MULTILINE) else "FAILED")]


def run_suites(logs, suites):
    results = {}
    for suite in suites:
        results.update(run_suite(suite, logs))
    (logs / "results.json").write_text(json.dumps(results))


def raise_loopback():
    set_flags, up = 0x8914, 1
    fcntl.ioctl(socket.socket(), set_flags, struct.pack("16sH22x", b"lo", up))


def side(place, name, suites):
    """Returns the directory for the logs of one side, and the command that runs its suites."""
    logs = place / name
    logs.mkdir()
    return logs, [sys.executable, str(HERE / "compare.py"), f"--{name}", str(logs), *suites]


def on_bare_kernel(place, suites):
    logs, command = side(place, "bare", suites)
    (place / "data").mkdir()
    user = [] if os.geteuid() == 0 else ["--user", "--map-root-user"]
    subprocess.run(["unshare", *user, "--net", *command], cwd=place / "data", check=True)
    return json.loads((logs / "results.json").read_text())


def in_node(faultline, place, suites):
    logs, command = side(place, "node", suites)
    steps = [
        {"inject": FAULTS},
        {"on": {"log": {"node": "n1", "pattern": "finished"}}, "within": "50m"},
        {"heal": "all"},
        {"for": "10ms", "all_of": [{"power_loss": {"node": "n1"}}]},
    ]
    values = {"command": shlex.join(command), "done": str(place / "done")}
    workload = {
        "system": {"file": str(HERE / "system.yaml"), "nodes": 1, "with": values},
        "clients": {"count": 1, "rate": "10/s", "timeout": "30s"},
        "workload": {"kind": "counter", "keys": 1},
        "duration": "1h",
        "faults": [{"after": "recovery", "sequence": steps}],
    }
    (place / "workload.yaml").write_text(json.dumps(workload))
    with (logs / "faultline.log").open("w") as output:
        command = [faultline, "run", "workload.yaml", "--seed", "1"]
        status = subprocess.call(command, cwd=place, stdout=output, stderr=output)
    # A fault may have had no effect, which leaves the verdict unknown.
    if status not in (0, 3) or not (logs / "results.json").exists():
        sys.exit(f"the run ended with {status}: see {logs}")
    return json.loads((logs / "results.json").read_text())


def compare(faultline, place, suites):
    """Returns the tests whose outcomes differ, each with both."""
    place.mkdir()
    with ThreadPoolExecutor() as pool:
        running = pool.submit(on_bare_kernel, place, suites)
        node, bare = in_node(faultline, place, suites), running.result()
    for suite in suites:
        passed = [count_passed(results, suite) for results in (bare, node)]
        print(f"{suite}: {passed[0]} pass on the bare kernel, {passed[1]} in a node")
        if passed[0] == 0:
            sys.exit(f"{suite} does not work on this machine: see {place}")
    both = {test: (bare.get(test, "absent"), node.get(test, "absent")) for test in bare | node}
    return {test: outcomes for test, outcomes in both.items() if len(set(outcomes)) > 1}


def count_passed(results, suite):
    return sum(test.split()[0] == suite and result == "ok" for test, result in results.items())


def is_known(test):
    lines = (HERE / "known.txt").read_text().splitlines()
    return any(fnmatch.fnmatchcase(test, line) for line in lines if not line.startswith("#"))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="only a part, for CI")
    parser.add_argument("faultline", type=lambda path: Path(path).resolve())
    parser.add_argument("suites", nargs="*", help=f"default: {' '.join(ALL)}")
    arguments = parser.parse_args()
    place = Path(tempfile.mkdtemp(prefix="fl"))
    place.chmod(0o755)  # pjdfstest changes its user.
    suites = arguments.suites or (QUICK if arguments.quick else ALL)
    differences = compare(arguments.faultline, place / "1", suites)
    new = {test for test in differences if not is_known(test)}
    if new:
        print("repeating the suites with new differences")
        suites = sorted({test.split()[0] for test in new})
        new &= compare(arguments.faultline, place / "2", suites).keys()
    for test, (bare, node) in sorted(differences.items()):
        kind = "NEW" if test in new else "known" if is_known(test) else "once"
        print(f"{kind:5} {test}: {bare} on the bare kernel, {node} in a node")
    if new:
        sys.exit(f"{len(new)} new differences: see {place}")
    shutil.rmtree(place, ignore_errors=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--bare"]:
        raise_loopback()
    if sys.argv[1:2] == ["--node"]:
        # pjdfstest changes its user, who has to pass through the directory of the run.
        Path.cwd().parents[2].chmod(0o711)
    if sys.argv[1:2] in (["--bare"], ["--node"]):
        run_suites(Path(sys.argv[2]), sys.argv[3:])
    else:
        main()
