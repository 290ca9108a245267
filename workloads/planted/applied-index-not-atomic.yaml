# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `applied-index-not-atomic`. Nodes take a snapshot every fifty entries, and
# one is killed. If its snapshot's index covers an entry that the state lacks, the restarted node
# never applies it. Counters show that permanently, because nothing overwrites them.
# Expected verdict: pass; with `--plant applied-index-not-atomic` fail (state-digests).
system: { kind: raft, nodes: 3, snapshot_entries: 50 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: counter
  keys: 3
  mix: { add: 3, read: 1 }
duration: 5s
faults:
  - { at: 2s, for: 500ms, all_of: [kill: { node: follower }] }
expect:
  recovers_within: 10s
