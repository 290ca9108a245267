# yaml-language-server: $schema=../../../docs/schema/workload.json
# Transactions at REPEATABLE READ read and append to lists, while the server is killed and paused.
# Expected verdict: fail (strict-serializable), by write skew (G2-item) and nothing weaker.
system: { file: system.yaml, nodes: 1, with: { isolation: repeatable-read } }
clients: { count: 10, rate: 400/s, routing: any, timeout: 2s }
workload:
  kind: list-append
  keys: 100
  txn_length: 4
  mix: { r: 1, append: 1 }
duration: 10s
faults:
  - { at: 3s, for: 1s, all_of: [kill: { node: n1 }] }
  - { at: 7s, for: 1s, all_of: [pause: { node: n1 }] }
checks: [strict-serializable]
