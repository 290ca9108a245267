# yaml-language-server: $schema=../../../docs/schema/workload.json
# Consumers acknowledge messages, and some crash or forget one. The leader of the stream is killed,
# isolated and paused. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload: { kind: broker, keys: 3 }
duration: 30s
faults:
  - { at: 3s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 12s, for: 4s, all_of: [partition: { isolate: leader }] }
  - { at: 22s, for: 3s, all_of: [pause: { node: leader }] }
expect: { progress: 30s, recovers_within: 30s, redelivers_within: 5s }   # an election takes up to ten seconds
