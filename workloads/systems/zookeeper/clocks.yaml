# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clock skew on individual nodes, with a write before each read. Jumps and drift may disturb
# sessions and elections, but no read may be stale. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 2, mix: { read: 2, write: 1 } }
duration: 14s
faults:
  - { at: 1s, for: 2s, all_of: [clock: { node: all, jump: -1d..1d }] }
  - { at: 6s, for: 4s, all_of: [clock: { node: leader, which: both, rate: 0.2 }] }
checks: [linearizable, election-safety]
expect: { recovers_within: 20s }
