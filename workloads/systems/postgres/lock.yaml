# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients acquire locks at READ COMMITTED: they read that a lock is free, and then write their name.
# Two may do so concurrently. Expected verdict: fail (linearizable: a lock is held twice); pass with
# `isolation: serializable`.
system: { file: system.yaml, nodes: 1, with: { isolation: read-committed } }
clients: { count: 10, rate: 400/s, routing: any, timeout: 2s }
workload: { kind: lock, keys: 2 }
duration: 8s
faults:
  - { at: 2s, for: 1s, all_of: [pause: { node: n1 }] }
