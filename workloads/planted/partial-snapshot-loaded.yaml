# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `partial-snapshot-loaded`. Nodes take a snapshot every hundred entries. A
# follower is killed, and its snapshot is truncated, as if a crash had interrupted the write.
# Counters show the missing part permanently, because nothing overwrites them.
# Expected verdict: pass; with `--plant partial-snapshot-loaded` fail (state-digests).
system: { kind: raft, nodes: 3, snapshot_entries: 100 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: counter
  keys: 40
  mix: { add: 3, read: 1 }
duration: 5s
faults:
  - { at: 2s, for: 500ms, all_of: [damage: { node: follower, files: "*.snapshot", truncate: 200B }] }
expect:
  recovers_within: 10s
