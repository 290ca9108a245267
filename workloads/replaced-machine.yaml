# yaml-language-server: $schema=../docs/schema/workload.json
# The safe way to replace a lost machine and its disk. n3 is wiped, never returns, and is removed
# from the members. The spare n4 is added, receives a snapshot, and becomes a voter. Then the leader
# is killed, so the quorum needs n4. This is safe because the name that lost its votes is not
# reused. wiped-voter.yaml shows the unsafe way. Expected verdict: pass.
system: { kind: raft, nodes: 4, members: 3, snapshot_entries: 200 }
clients: { count: 10, rate: 300/s, routing: any, timeout: 500ms }
workload:
  kind: register
  keys: 5
  mix: { read: 4, write: 4, cas: 2 }
duration: 15s
faults:
  - { at: 2s, for: ever, all_of: [wipe: { node: n3 }] }
  - { at: 4s, for: 100ms, all_of: [members: { remove: n3 }] }
  - { at: 5s, for: 9s, all_of: [members: { promote: n4 }] }
  - { at: 9s, for: 1s, all_of: [kill: { node: leader }] }
expect:
  recovers_within: 10s
