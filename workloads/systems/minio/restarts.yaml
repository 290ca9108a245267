# yaml-language-server: $schema=../../../docs/schema/workload.json
# Nodes are killed one at a time. MinIO then denies that an object exists, or ignores the condition
# of a PUT. Expected verdict: usually fail with RELEASE.2025-01-20 (linearizable).
system: { file: system.yaml, nodes: 4 }
clients: { count: 8, rate: 40/s, routing: pinned, timeout: 3s }
workload: { kind: register, keys: 6 }
duration: 40s
faults:
  - { every: 5s, for: 2s, all_of: [kill: { node: any }] }
expect: { recovers_within: 40s }
