# yaml-language-server: $schema=../docs/schema/workload.json
# Slow, full and failing disks, on one node after another. A node with a full disk is silent until
# there is space. After a failed fsync the content of the disk is unknown, so the node must exit. It
# restarts when the disk works again. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: any }
workload:
  kind: register
  keys: 5
  mix: { read: 2, write: 2, cas: 1 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [disk: { node: follower, on: fsync, delay: 100ms }] }
  - { at: 4s, for: 2s, all_of: [disk: { node: leader, files: "*.wal", on: write, error: ENOSPC }] }
  - { at: 7s, for: 1s, all_of: [disk: { node: leader, files: "*.wal", on: fsync, error: EIO }] }
  - { at: 10s, for: 1s, all_of: [disk: { node: leader, on: fsync, stall: true }] }
  - { at: 12s, for: 1s, all_of: [disk: { node: follower, on: write, short: true }] }
expect:
  recovers_within: 10s
