# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients write variables, while the leader is isolated, killed and paused. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: pinned, timeout: 2s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 20s
faults:
  - { at: 1s, for: 4s, all_of: [partition: { isolate: leader }] }
  - { at: 8s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 14s, for: 3s, all_of: [pause: { node: leader }] }
expect: { recovers_within: 20s }
