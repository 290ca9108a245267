# yaml-language-server: $schema=../../../docs/schema/workload.json
# Transactions at SERIALIZABLE read and append to lists, while the server is killed and paused.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { isolation: serializable } }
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
