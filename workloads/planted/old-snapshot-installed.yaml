# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `old-snapshot-installed`. A follower is isolated until the entries that it
# lacks are only in the leader's snapshot. It receives the snapshot, and a duplicate a second later,
# when it has applied much more. A node that installs every snapshot reverts to the old state.
# Expected verdict: pass; with `--plant old-snapshot-installed` fail (index-order).
system: { kind: raft, nodes: 3, snapshot_entries: 100 }
clients: { count: 10, rate: 300/s, routing: leader }
workload:
  kind: register
  keys: 20
  mix: { read: 1, write: 2 }
duration: 9s
faults:
  - at: 1s
    sequence:
      - { for: 7s, next: 100ms, all_of: [messages: { type: install_snapshot, duplicate: 100%, behind: 1s }] }
      - { for: 5s, until: { behind: { node: n3, entries: 250 } }, all_of: [partition: { isolate: n3 }] }
expect:
  recovers_within: 10s
