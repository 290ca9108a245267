# yaml-language-server: $schema=../docs/schema/workload.json
# Queues, while the leader is killed and isolated. They are drained at the end. Elements must come
# out in order, without loss or duplicates. Clients retry within a session, because otherwise an
# indeterminate dequeue could hide a lost element. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: leader, timeout: 500ms, retry_for: 10s }
workload:
  kind: queue
  keys: 3
  mix: { enqueue: 1, dequeue: 1 }
duration: 15s
faults:
  - { at: 1s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 5s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 11s, for: 1s, all_of: [kill: { node: all }] }
expect:
  recovers_within: 10s
