# yaml-language-server: $schema=../../../docs/schema/workload.json
# One node misses writes that the other two acknowledge. Then one of those loses power and its
# unsynced writes, while the other is down. The two remaining nodes elect a leader without the
# writes (nats-server#7567). Expected verdict: fail (linearizable), by lost writes; pass with
# `system.with.sync=always`.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: any, timeout: 2s }
workload: { kind: register, keys: 20, mix: { read: 1, write: 1 } }
duration: 42s
faults:
  - { at: 2s, for: 15s, all_of: [partition: { isolate: n1 }] }
  - { at: 16800ms, for: 20s, all_of: [kill: { node: n3 }] }
  - { at: 16900ms, for: 300ms, all_of: [power_loss: { node: n2 }] }
budget: unlimited
expect: { progress: 30s, recovers_within: 30s }
