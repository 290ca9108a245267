# yaml-language-server: $schema=../../../docs/schema/workload.json
# A leader is isolated for ten seconds, with clients on both sides and slow disks. When it rejoins,
# it must overwrite the tail of its log while old writes are still in flight. In RabbitMQ 4.2.5 this
# crashes the log writer of all quorum queues (fixed in RabbitMQ 4.3.0). Expected verdict: fail
# (node-logs).
system: { file: system.yaml, nodes: 3 }
clients: { count: 18, rate: 150/s, routing: pinned, timeout: 1500ms }
workload: { kind: broker, keys: 1 }
duration: 75s
faults:
  - { at: 1s, for: 73s, all_of: [disk: { node: all, on: fsync, delay: 150ms }] }
  - { at: 5s, for: 10s, all_of: [partition: { isolate: leader }] }
  - { at: 28s, for: 10s, all_of: [partition: { isolate: leader }] }
  - { at: 52s, for: 10s, all_of: [partition: { isolate: leader }] }
expect: { progress: 60s, recovers_within: 60s, redelivers_within: 30s }
