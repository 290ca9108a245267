# yaml-language-server: $schema=../../../docs/schema/workload.json
# Joining nodes get another unseal request while they say that they are sealed. One of them becomes
# active, and is paused until it has lost the Raft leadership. It stays active, with its old data.
# Expected verdict: fail with 2.0.1 (linearizable: stale reads).
system: { file: system.yaml, nodes: 3, with: { repeat_unseal: true } }
clients: { count: 9, rate: 40/s, routing: pinned }
workload: { kind: register, keys: 3 }
duration: 22s
faults:
  - { at: 1s, for: 5s, all_of: [partition: { isolate: n1 }] }
  - { at: 11s, for: 7s, all_of: [pause: { node: leader }] }
