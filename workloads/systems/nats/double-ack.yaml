# yaml-language-server: $schema=../../../docs/schema/workload.json
# Acknowledgements are confirmed ("double ack"), after which a message should not be redelivered. An
# isolated leader confirms some on its own, and its successor does not know them.
# Expected verdict: fail in some runs (delivery: redelivery after an ack).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload: { kind: broker, keys: 3, delivery: exactly-once }
duration: 20s
faults:
  - { at: 3s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 12s, for: 4s, all_of: [partition: { isolate: leader }] }
expect: { progress: 30s, recovers_within: 30s, redelivers_within: 5s }   # an election takes up to ten seconds
