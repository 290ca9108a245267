# yaml-language-server: $schema=../docs/schema/workload.json
# Clients compete for locks, while leaders are isolated, killed and paused. Fencing tokens identify
# the holders. Two clients must never hold a lock at the same time, and tokens must increase.
# Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: pinned, timeout: 300ms, retry_for: 8s }
workload:
  kind: lock
  keys: 2
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 1s, all_of: [pause: { node: leader }] }
expect:
  recovers_within: 10s
