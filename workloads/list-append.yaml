# yaml-language-server: $schema=../docs/schema/workload.json
# List-append transactions on several keys, under network partitions and leader kills. The lists
# that clients read reveal any order that is not strictly serializable. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 8, rate: 200/s, routing: pinned }
workload:
  kind: list-append
  keys: 60
  txn_length: 4
  mix: { r: 1, append: 1 }
duration: 16s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 2s, all_of: [partition: { shape: halves }] }
expect:
  recovers_within: 10s
