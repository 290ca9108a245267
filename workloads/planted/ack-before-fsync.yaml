# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `ack-before-fsync`. The whole cluster repeatedly loses power while clients
# write. Writes acknowledged in the last second are on no disk. A kill would not expose this,
# because the page cache survives it. Expected verdict: pass; with `--plant ack-before-fsync` fail
# (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 300/s, routing: leader }
workload:
  kind: register
  keys: 5
  mix: { read: 1, write: 2 }
duration: 14s
faults:
  - { every: 3s, for: 300ms, all_of: [power_loss: { node: all }] }
expect:
  recovers_within: 10s
