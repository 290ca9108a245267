#!/usr/bin/env python3
"""Searches the systems of the benchmark, and prints their findings and a table of known bugs."""

import argparse
import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

BUILT_IN = ["nomad", "consul", "etcd", "raft"]
# Lost data breaks most invariants, whether or not the protocol has a bug.
INTACT = r".*; needs: (?!.*(power_loss|disk error|\(at ))"
NODE_ID = r"nodes-alive.*new cluster"
# The symptom of each bug, as a pattern for `FINGERPRINT; needs: FAULTS`.
BUGS = {
    "ovsdb": {"a follower cannot start": r"did not start again.*disk error"},
    "pysyncobj": {
        "writes are lost after kills": r"(lost|stale).*; needs: (?!.*(power|disk)).*kill",
        "#166: the commit index decreases": "commit-index-never-decreases" + INTACT,
        "#167: next index ≤ match index": "next-index-exceeds-match-index" + INTACT,
        "#167: the match index decreases": "match-index-never-decreases" + INTACT,
        "#169: older terms are committed": "leader-commits-only-its-term" + INTACT,
    },
    "raftos": {
        "#25: the match index decreases": "match-index-never-decreases" + INTACT,
        "#26: matching entries are erased": "log-never-shrinks-in-its-term" + INTACT,
        "#27: `KeyError`": "KeyError in on_receive_append_entries_response",
        "#30: the commit index is stuck": "leader-commits-replicated-entries" + INTACT,
    },
    "nomad": {
        "empty node-id": NODE_ID,
        "a failed write stops replication": r"^(state-digests|recovery).*disk error",
    },
    "consul": {"empty node-id": NODE_ID, "a hole in the log": r"log not found.*disk error"},
    "etcd": {"3.5.1 applies entries twice": r"defragment.*version 3\.5\.1"},
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="the directory given to install.sh")
    parser.add_argument("systems", nargs="*", help=f"default: all in it, and {' '.join(BUILT_IN)}")
    parser.add_argument("--faultline", default="faultline", help="the binary")
    parser.add_argument("--seeds", default="1")
    parser.add_argument("--time", default="10m")
    parser.add_argument("--parallel", type=int, default=1, metavar="N", help="searches at once")
    parser.add_argument("--out", type=Path, required=True, help="searches in it are resumed")
    options = parser.parse_intermixed_args()
    files = {file.parent.name: file for file in sorted(options.directory.glob("*/system.yaml"))}
    if not files:
        parser.error(f"{options.directory} has no systems; run install.sh")
    options.out.mkdir(parents=True, exist_ok=True)
    names = options.systems or [*files, *BUILT_IN]
    jobs = [(name, seed) for seed in options.seeds.split(",") for name in names]

    def run(job: tuple[str, str]) -> dict | None:
        name, seed = job
        command = [options.faultline, "search", files.get(name, name)]
        command += [f"--time={options.time}", f"--seed={seed}"]
        return search(command, options.out / f"{name}-seed{seed}")

    with ThreadPoolExecutor(options.parallel) as pool:
        results = dict(zip(jobs, pool.map(run, jobs), strict=True))
    print("\n| system | scenarios | families | bug | seeds that found it |")
    print("|---|---|---|---|---|")
    for name in names:
        print_rows(name, [result for job, result in results.items() if job[0] == name and result])
    sys.exit(0 if all(results.values()) else 1)


def search(command: list, out: Path) -> dict | None:
    log = Path(f"{out}.log")
    with log.open("a") as file:
        code = subprocess.call([*command, f"--resume={out}"], stdout=file, stderr=file)
    if code not in (0, 1, 3):
        print(f"{out.name}: the search exited with {code}; see {log}", file=sys.stderr)
        return None
    result = json.loads((out / "search.json").read_text())
    lines = [f"{out.name}: exit code {code}, {result['scenarios']} scenarios, {result['time']}"]
    for finding in result["findings"]:
        rate = "{hits} of {runs}".format(**finding["confirming"])
        lines += [f"  {finding['first_seconds']:.0f} s, {rate}: {it}" for it in symptoms(finding)]
    lines += [f"  suspicion: {suspicion['text']}" for suspicion in result["suspicions"]]
    print("\n".join(lines), flush=True)
    return result


def symptoms(finding: dict) -> list[str]:
    return [f"{it}; needs: {finding['needs']}" for it in [finding["fingerprint"], *finding["also"]]]


def print_rows(name: str, results: list[dict]) -> None:
    if not results:
        print(f"| {name} | | | no search ran | |")
        return
    reached = [sum(family["played"] > 0 for family in it["coverage"]) for it in results]
    families = max(len(it["coverage"]) for it in results)
    played = span([it["scenarios"] for it in results])
    head = f"| {name} | {played} | {span(reached)} of {families} |"
    bugs = BUGS.get(name.split("-")[0], {})
    found = [set().union(*(matches(bugs, one) for one in it["findings"])) for it in results]
    for bug in [*bugs, "other findings"]:
        print(f"{head} {bug} | {sum(bug in it for it in found)} of {len(results)} |")
        head = "| | | |"


def matches(bugs: dict[str, str], finding: dict) -> set[str]:
    text = "\n".join(symptoms(finding))
    return {bug for bug in bugs if re.search(bugs[bug], text, re.MULTILINE)} or {"other findings"}


def span(values: list[int]) -> str:
    return " to ".join(map(str, sorted({min(values), max(values)})))


if __name__ == "__main__":
    main()
