# yaml-language-server: $schema=../../../docs/schema/workload.json
# Majority writes and linearizable reads, while the primary is isolated, killed and paused.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: pinned, read_after_write: 95%, timeout: 2s }
workload: { kind: register, keys: 30, mix: { read: 6, write: 3, cas: 1 } }
duration: 20s
faults:
  - { at: 1s, for: 5s, all_of: [partition: { isolate: leader }] }
  - { at: 10s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 16s, for: 3s, all_of: [pause: { node: leader }] }
checks: [linearizable, election-safety]
