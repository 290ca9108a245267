# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients acquire and release locks, while leaders are killed, isolated and paused.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: pinned, timeout: 3s }
workload: { kind: lock, keys: 2 }
duration: 20s
faults:
  - { at: 3s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 9s, for: 4s, all_of: [partition: { isolate: leader }] }
  - { at: 16s, for: 2s, all_of: [pause: { node: leader }] }
expect: { progress: 30s, recovers_within: 30s }
