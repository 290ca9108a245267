# yaml-language-server: $schema=../docs/schema/workload.json
# Bank transfers and atomic reads of all accounts, while leaders are isolated and killed. The total
# must never change, and no account may be overdrawn. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned }
workload:
  kind: bank
  keys: 1
  accounts: 8
  balance: 20
  mix: { transfer: 2, read: 1 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 2s, all_of: [partition: { isolate: leader, direction: out }] }
expect:
  recovers_within: 10s
