# yaml-language-server: $schema=../../../docs/schema/workload.json
# The disk fails to make data durable. PostgreSQL deliberately panics, and exits some seconds later.
# It restarts without losing acknowledged transactions. Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { isolation: serializable, fsync: true } }
clients: { count: 6, rate: 100/s, routing: any, timeout: 1s }
workload: { kind: list-append, keys: 60 }
duration: 14s
faults:
  - { at: 3s, for: 2s, all_of: [disk: { node: n1, on: fsync, error: EIO }] }
checks: [strict-serializable]
expect: { progress: 15s, recovers_within: 15s }
