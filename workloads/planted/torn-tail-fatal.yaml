# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `torn-tail-fatal`. A follower is killed, and the last record of its log is
# torn. Its peers have everything that it lacks, so it must still restart. Expected verdict: pass;
# with `--plant torn-tail-fatal` fail (nodes-alive).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 2 }
duration: 5s
faults:
  - { at: 2s, for: 500ms, all_of: [damage: { node: follower, files: "*.wal", truncate: 10B }] }
expect:
  recovers_within: 10s
