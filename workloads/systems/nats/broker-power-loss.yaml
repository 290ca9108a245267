# yaml-language-server: $schema=../../../docs/schema/workload.json
# All nodes lose power at the same moment, with messages that are not yet on any disk.
# Expected verdict: fail (delivery: lost messages).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload: { kind: broker, keys: 3, mix: { publish: 2, receive: 1 } }
duration: 14s
faults:
  - { at: 6s, for: 1s, all_of: [power_loss: { node: all }] }
expect: { progress: 30s, recovers_within: 30s, redelivers_within: 5s }   # an election takes up to ten seconds
