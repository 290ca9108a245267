#!/usr/bin/env python3
"""Searches the systems of the benchmark, and prints when each known bug was first seen."""

import argparse
import json
import re
import shutil
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

BUILT_IN = ["nomad", "consul", "etcd"]
# Lost data breaks most invariants, whether or not the protocol has a bug.
INTACT = r".*; needs: (?!.*(power_loss|disk error|\(at ))"
LOSSES = ["power_loss", "disk error"]
NODE_ID = r"nodes-alive.*new cluster"
LOST_AFTER_KILL = r"(lost|stale).*; needs: (?!.*(power|disk)).*kill"
# The symptom of each bug, as a pattern for `FINGERPRINT; needs: FAULTS`.
BUGS = {
    "ovsdb": {"a follower cannot start": r"did not start again.*disk error"},
    "pysyncobj-0.3.17": {"writes are lost after kills": LOST_AFTER_KILL},
    "pysyncobj": {
        "writes are lost after kills": LOST_AFTER_KILL,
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
    "etcd": {
        "3.5.1 applies entries twice": r"defragment.*version 3\.5\.1",
        "#20221: a watch returns old events": "stream: nonmonotonic poll",
    },
}


class Job(NamedTuple):
    system: str
    seed: str
    binary: str


def main() -> None:
    options = parse_options()
    options.out.mkdir(parents=True, exist_ok=True)
    files = {file.parent.name: file for file in sorted(options.directory.glob("*/system.yaml"))}
    if not files:
        sys.exit(f"{options.directory} has no systems; run install.sh")
    names = options.systems or [*files, *BUILT_IN]
    binaries = [options.faultline, *([options.against] if options.against else [])]
    seeds = options.seeds.split(",")
    # The builds follow each other, so that they share the host if searches run in parallel.
    jobs = [Job(name, seed, binary) for seed in seeds for name in names for binary in binaries]

    with ThreadPoolExecutor(options.parallel) as pool:
        searches = [pool.submit(run, job, files.get(job.system), options) for job in jobs]
    results = {job: result for job, it in zip(jobs, searches, strict=True) if (result := it.result())}
    if len(results) < len(jobs):
        sys.exit("some searches failed")
    print_table(results, names, seeds, binaries)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="the directory given to install.sh")
    parser.add_argument("systems", nargs="*", help=f"default: all in it, and {' '.join(BUILT_IN)}")
    parser.add_argument("--faultline", default="faultline", help="the binary")
    parser.add_argument("--against", metavar="BINARY", help="another build, to compare with")
    parser.add_argument("--seeds", default="1")
    parser.add_argument("--time", default="10m")
    parser.add_argument("--jobs", help="clusters of each search")
    parser.add_argument("--parallel", type=int, default=1, metavar="N", help="searches at once")
    parser.add_argument("--out", type=Path, required=True, help="searches in it are resumed")
    return parser.parse_intermixed_args()


def run(job: Job, file: Path | None, options: argparse.Namespace) -> dict | None:
    command = [job.binary, "search", file or job.system]
    command += [f"--time={options.time}", f"--seed={job.seed}"]
    if options.jobs:
        command.append(f"--jobs={options.jobs}")
    suffix = "" if job.binary == options.faultline else "-against"
    return search(command, options.out / f"{job.system}-seed{job.seed}{suffix}", options.faultline)


def search(command: list, out: Path, faultline: str) -> dict | None:
    log = Path(f"{out}.log")
    with log.open("a") as file:
        code = subprocess.call([*command, f"--resume={out}"], stdout=file, stderr=file)
    if code not in (0, 1, 3):
        print(f"{out.name}: the search exited with {code}; see {log}", file=sys.stderr)
        return None
    # Builds group and date findings differently, so one of them reads the runs of all.
    merged = Path(f"{out}-merged")
    shutil.rmtree(merged, ignore_errors=True)
    subprocess.call([faultline, "merge", out, f"--out={merged}"], stdout=subprocess.DEVNULL)
    result = json.loads((merged / "search.json").read_text())
    log_lines = [json.loads(line) for line in (out / "search.jsonl").read_text().splitlines()]
    result["log"] = [line["run"] for line in log_lines if "run" in line]
    lines = [f"{out.name}: exit code {code}, {result['scenarios']} scenarios, {result['time']}"]
    for finding in result["findings"]:
        rate = "{hits} of {runs}".format(**finding["confirming"])
        lines += [f"  {finding['first_seconds']:.0f} s, {rate}: {it}" for it in symptoms(finding)]
    lines += [f"  suspicion: {suspicion['text']}" for suspicion in result["suspicions"]]
    print("\n".join(lines), flush=True)
    return result


def symptoms(finding: dict) -> list[str]:
    return [f"{it}; needs: {finding['needs']}" for it in [finding["fingerprint"], *finding["also"]]]


def print_table(
    results: dict[Job, dict], names: list[str], seeds: list[str], binaries: list[str]
) -> None:
    """Prints the seconds until each bug was seen, by seed. A miss counts as the whole search."""
    print(f"\n| system | bug | {' | '.join(binaries)} |\n|---|---|{'---|' * len(binaries)}")
    times: dict[str, list[float]] = {binary: [] for binary in binaries}
    for name in names:
        for bug, pattern in (BUGS.get(name) or BUGS.get(name.split("-")[0], {})).items():
            cells = []
            for binary in binaries:
                searches = [results[Job(name, seed, binary)] for seed in seeds]
                firsts = [first_seen(pattern, result) for result in searches]
                times[binary] += [it or one["seconds"] for it, one in zip(firsts, searches, strict=True)]
                cells.append(", ".join(f"{it:.0f} s" if it else "missed" for it in firsts))
            print(f"| {name} | {bug} | {' | '.join(cells)} |")
    if all(times.values()):
        means = [f"{statistics.geometric_mean(times[binary]):.0f} s" for binary in binaries]
        print(f"| geometric mean | | {' | '.join(means)} |")


def first_seen(pattern: str, result: dict) -> float | None:
    """Returns when a run first showed the symptom. Its finding may have begun with another."""
    showing = [it for it in result["findings"] if any(re.search(pattern, s) for s in symptoms(it))]
    times = [
        run["ended"]
        for finding in showing
        for run in result["log"]
        if run["ended"] + 1 > finding["first_seconds"]
        and any(belongs_to(it, finding, pattern) for it in run.get("violations", []))
    ]
    return min(times, default=None)


def belongs_to(violation: dict, finding: dict, pattern: str) -> bool:
    """Whether a violation is the symptom, and has no way to lose data that its finding lacks."""
    needs = " + ".join(violation["needs"])
    has_other_loss = any(it in needs and it not in finding["needs"] for it in LOSSES)
    symptom = f"{violation['fingerprint']}; needs: {finding['needs']}"
    return not has_other_loss and re.search(pattern, symptom) is not None


if __name__ == "__main__":
    main()
