#!/usr/bin/env python3
"""Searches the systems that install.sh has installed, one at a time, and prints the findings."""

import argparse
import json
import subprocess
import sys
from pathlib import Path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="the directory given to install.sh")
    parser.add_argument("systems", nargs="*", help="names in it, or built-in systems (all in it)")
    parser.add_argument("--faultline", default="faultline", help="the binary")
    parser.add_argument("--seeds", default="1,2,3")
    parser.add_argument("--time", default="10m")
    parser.add_argument("--out", type=Path, required=True, help="searches in it are resumed")
    options = parser.parse_args()
    files = {file.parent.name: file for file in sorted(options.directory.glob("*/system.yaml"))}
    if not files:
        parser.error(f"{options.directory} has no systems; run install.sh")
    options.out.mkdir(parents=True, exist_ok=True)
    for name in options.systems or files:
        for seed in options.seeds.split(","):
            out = options.out / f"{name}-seed{seed}"
            command = [options.faultline, "search", files.get(name, name), "--jobs=1"]
            search([*command, f"--time={options.time}", f"--seed={seed}", f"--resume={out}"], out)
            report(out)


def search(command: list, out: Path) -> None:
    log = Path(f"{out}.log")
    with log.open("a") as file:
        code = subprocess.run(command, stdout=file, stderr=file, check=False).returncode
    if code not in (0, 1, 3):
        sys.exit(f"the search exited with {code}; see {log}")


def report(out: Path) -> None:
    result = json.loads((out / "search.json").read_text())
    reached = sum(family["played"] > 0 for family in result["coverage"])
    print(
        f"{out.name}: exit code {result['exit_code']}, {result['scenarios']} scenarios,",
        f"{reached} of {len(result['coverage'])} families,",
        f"{result['time'].get('new scenarios', 0) / result['seconds']:.0%} in new scenarios",
    )
    for finding in result["findings"]:
        fingerprints = " + ".join([finding["fingerprint"], *finding["also"]])
        print(f"  finding after {finding['first_seconds']:.0f} s: {fingerprints}")
        rate = finding["confirming"]
        print(f"    {finding['needs']}; reproduced in {rate['hits']} of {rate['runs']} runs")
    for suspicion in result["suspicions"]:
        print(f"  suspicion: {suspicion['text']}")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
