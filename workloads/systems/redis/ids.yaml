# yaml-language-server: $schema=../../../docs/schema/workload.json
# `INCR` generates IDs, until the master is isolated and replaced. The old master keeps counting,
# and the new one returns the same numbers. Expected verdict: fail (unique-ids, monotonic-ids).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: pinned, timeout: 1s }
workload: { kind: unique-ids, keys: 1 }
duration: 14s
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
checks: [unique-ids, monotonic-ids, election-safety]
