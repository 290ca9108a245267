# yaml-language-server: $schema=../../../docs/schema/workload.json
# Transactions at REPEATABLE READ scan ranges and insert keys. No row is ever updated.
# Expected verdict: fail (serializable), by phantoms (G2).
system: { file: system.yaml, nodes: 1, with: { isolation: repeatable-read } }
clients: { count: 10, rate: 300/s, routing: any, timeout: 2s }
workload:
  kind: rw-register
  keys: 1500
  writes_per_key: 1
  mix: { scan: 1, w: 1 }
  consistency: serializable
duration: 3s
faults:
  - { at: 1s, for: 500ms, all_of: [pause: { node: n1 }] }
