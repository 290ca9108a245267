# yaml-language-server: $schema=../../../docs/schema/workload.json
# Consumers acknowledge messages, and some crash or forget one. The leader of the first queue is
# killed, isolated and paused. Expected verdict: pass, or fail with 4.2.5 (node-logs): five seconds
# are enough for the crash that returning-leader.yaml shows.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: pinned, timeout: 3s }
workload: { kind: broker, keys: 3 }
duration: 60s
faults:
  - { at: 5s, for: 5s, all_of: [kill: { node: leader }] }
  - { at: 25s, for: 5s, all_of: [partition: { isolate: leader }] }
  - { at: 45s, for: 3s, all_of: [pause: { node: leader }] }
expect: { progress: 30s, recovers_within: 30s, redelivers_within: 30s }
