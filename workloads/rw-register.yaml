# yaml-language-server: $schema=../docs/schema/workload.json
# Read-write register transactions on several keys, while leaders are isolated, killed and paused.
# Each value is written once, so a read identifies its writer. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 8, rate: 200/s, routing: pinned }
workload:
  kind: rw-register
  keys: 40
  txn_length: 3
  mix: { r: 2, w: 1 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 1s, all_of: [pause: { node: leader }] }
expect:
  recovers_within: 10s
