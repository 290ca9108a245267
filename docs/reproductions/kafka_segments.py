#!/usr/bin/env python3
"""Compares the sends of a run with Kafka's own log segments: kafka_segments.py KAFKA_HOME RUN

Kafka's DumpLogSegments reads the data of each node. No poll and no check of Faultline is used.
"""

import json
import re
import subprocess
import sys
from collections import Counter, defaultdict
from pathlib import Path


def sends(run):
    """Returns the values that clients sent, by outcome."""
    invoked, by_outcome = {}, defaultdict(set)
    for event in map(json.loads, (run / "history.jsonl").read_text().splitlines()):
        if event["f"] not in ("send", "txn"):
            continue
        if event["type"] != "invoke":
            by_outcome[event["type"]].update(invoked.pop(event["process"]))
        elif event["f"] == "send":
            invoked[event["process"]] = [(event["key"], event["value"])]
        else:
            steps = [step for step in event["value"] if step[0] == "send"]
            invoked[event["process"]] = [(key, value) for _, key, value in steps]
    return by_outcome


def committed_records(home, run):
    """Counts the records of each node that are in no transaction, or in a committed one."""
    files = ",".join(map(str, sorted(run.glob("data/*/data/k*-0/*.log"))))
    dump = ["java", "-cp", f"{home}/libs/*", "kafka.tools.DumpLogSegments", "--print-data-log"]
    records, pending = defaultdict(Counter), defaultdict(list)
    for line in subprocess.check_output([*dump, "--files", files], text=True).splitlines():
        if found := re.match(r"Dumping .*/(\w+)/data/(k\d+)-0/", line):
            node, key = found.groups()
        elif found := re.search(r"producerId: (\S+) .* isTransactional: (\w+)", line):
            transaction = pending[node, key, found[1]] if found[2] == "true" else None
        elif found := re.search(r"endTxnMarker: (\w+)", line):
            records[node].update(transaction if found[1] == "COMMIT" else [])
            transaction.clear()
        elif found := re.search(r"payload: (\d+)", line):
            if transaction is None:
                records[node][key, int(found[1])] += 1
            else:
                transaction.append((key, int(found[1])))
    return records


def main(home, run):
    sent = sends(run)
    for node, stored in committed_records(home, run).items():
        lost, aborted = len(sent["ok"] - set(stored)), len(sent["fail"] & set(stored))
        duplicated = sum(count > 1 for count in stored.values())
        print(f"{node}: {lost} lost, {duplicated} duplicated, {aborted} aborted but committed")


main(sys.argv[1], Path(sys.argv[2]))
