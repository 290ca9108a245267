#!/usr/bin/env bash
# Compares how much work a node does under two builds while it logs 10,000 lines a second.
#
#   harness/bench/logs.sh BEFORE AFTER [ROUNDS]
#
# Needs python3. Everything shares one CPU, so that all work of the harness slows the node.
set -euo pipefail
builds=("$(realpath "$1")" "$(realpath "$2")") rounds=${3:-9}
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cd "$place"

cat >node.py <<'END'
import os, time
start, cpu = time.monotonic(), time.process_time()
for line in range(30_000):
    while time.monotonic() < start + line / 10_000:
        pass
    os.write(1, b"%6d INFO applied an entry to the state machine, and responded to it\n" % line)
print("share", (time.process_time() - cpu) / (time.monotonic() - start))
END
# The node exits before it is ready, so no client competes with it.
cat >system.yaml <<'END'
node: { program: python3, arguments: ["{{ here }}/node.py"] }
ready: { log: never }
leader: none
clients: { set-full: { redis: { port: 6379 } } }
END
cat >workload.yaml <<'END'
system: { file: system.yaml, nodes: 1 }
clients: { count: 1, rate: 1/s }
workload: { kind: set-full, keys: 1 }
duration: 1s
END

for _ in $(seq "$rounds"); do
  for build in 0 1; do
    taskset -c 0 "${builds[build]}" run workload.yaml >/dev/null 2>&1 || true
    grep '^share' runs/latest/logs/n1.1.log | cut -d' ' -f2 >>"shares.$build"
    rm -r runs
  done
done
median() { sort -g "shares.$1" | sed -n "$(((rounds + 1) / 2))p"; }
awk -v before="$(median 0)" -v after="$(median 1)" 'BEGIN {
  printf "share of the CPU: %.3f before, %.3f after; ratio %.3f\n", before, after, after / before
}'
