# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `apply-nondeterminism`. No fault is needed. Each node's own clock decides
# whether an entry is applied, so one log leads to different states. Expected verdict: pass; with
# `--plant apply-nondeterminism` fail (state-digests and linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 20
  mix: { read: 1, write: 1 }
duration: 4s
faults: none
expect:
  recovers_within: 10s
