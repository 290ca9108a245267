# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `minority-quorum`. Two of five nodes are partitioned from the other three.
# If two count as a majority, both sides elect leaders and acknowledge writes (split brain).
# Expected verdict: pass; with `--plant minority-quorum` fail (commit-quorum, and linearizable or
# election-safety).
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: pinned }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 7s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { shape: halves }] }
  - { at: 4s, for: 2s, all_of: [partition: { shape: halves }] }
expect:
  recovers_within: 10s
