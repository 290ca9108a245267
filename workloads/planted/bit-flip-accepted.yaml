# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `bit-flip-accepted`. A follower is killed, and bits of its log are
# flipped. With the bug, it starts on the readable part as if the rest had never existed. A correct
# node detects the corruption and recovers the lost entries. Expected verdict: pass; with
# `--plant bit-flip-accepted` fail (commit-stability).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 2 }
duration: 5s
faults:
  - { at: 2s, for: 500ms, all_of: [damage: { node: follower, files: "*.wal", bitflip: 20 }] }
expect:
  recovers_within: 10s
