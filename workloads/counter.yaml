# yaml-language-server: $schema=../docs/schema/workload.json
# Counters with retries, while leaders are killed, isolated and paused. Clients retry within a
# session, so no addition may be applied twice. Stresses exactly-once semantics.
# Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned, timeout: 300ms, retry_for: 8s }
workload:
  kind: counter
  keys: 3
  mix: { add: 3, read: 1 }
duration: 15s
faults:
  - { at: 1s, for: 1500ms, all_of: [partition: { isolate: leader, direction: in }] }
  - { at: 5s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 9s, for: 1s, all_of: [pause: { node: leader }] }
  - { at: 12s, for: 2s, all_of: [packets: { loss: 20%, delay: 20ms, jitter: 20ms }] }
expect:
  recovers_within: 10s
