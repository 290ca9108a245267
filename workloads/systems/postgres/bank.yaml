# yaml-language-server: $schema=../../../docs/schema/workload.json
# Money moves between accounts at SERIALIZABLE, while the server is killed and paused. The total
# never changes. Expected verdict: pass; fail (bank) with `isolation: read-committed`.
system: { file: system.yaml, nodes: 1, with: { isolation: serializable } }
clients: { count: 10, rate: 400/s, routing: any, timeout: 2s }
workload:
  kind: bank
  keys: 1
  accounts: 8
  balance: 20
  mix: { transfer: 2, read: 1 }
duration: 10s
faults:
  - { at: 3s, for: 1s, all_of: [kill: { node: n1 }] }
  - { at: 7s, for: 1s, all_of: [pause: { node: n1 }] }
checks: [bank]
