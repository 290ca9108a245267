# yaml-language-server: $schema=../docs/schema/workload.json
# A node runs out of file descriptors while it takes frequent snapshots. It can neither store a
# snapshot nor start a log segment. It must exit with an error (exit code 4) rather than acknowledge
# entries that it has not stored. The others continue, and the node restarts when the limit is
# lifted. Stresses the handling of disk errors. Expected verdict: pass.
system: { kind: raft, nodes: 3, snapshot_entries: 50 }
clients: { count: 10, rate: 300/s, routing: leader, timeout: 500ms }
workload:
  kind: register
  keys: 5
  mix: { read: 2, write: 8 }
duration: 15s
faults:
  - { at: 1s, for: 3s, all_of: [limit: { node: leader, open_files: 8 }] }
  - { at: 8s, for: 3s, all_of: [limit: { node: follower, open_files: 8 }] }
expect:
  recovers_within: 10s
