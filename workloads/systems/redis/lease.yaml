# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients acquire leases by `SET key owner NX PX 2000`, and renew them, release them or let them
# expire. The master is isolated and replaced. The old and the new master then grant the same lease.
# Expected verdict: fail (lease: two holders).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: pinned, timeout: 1s }
workload: { kind: lease, keys: 6, ttl: 2s }
duration: 14s
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
checks: [lease, election-safety]
