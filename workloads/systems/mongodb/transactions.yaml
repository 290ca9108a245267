# yaml-language-server: $schema=../../../docs/schema/workload.json
# List-append transactions, while the primary is isolated, killed and paused. MongoDB guarantees
# snapshot isolation. Expected verdict: fail (strict-serializable), by write skew (G2-item) and
# nothing weaker.
system: { file: system.yaml, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: leader, timeout: 2s }
workload: { kind: list-append, keys: 30, txn_length: 4, mix: { r: 1, append: 1 } }
duration: 20s
faults:
  - { at: 1s, for: 5s, all_of: [partition: { isolate: leader }] }
  - { at: 10s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 16s, for: 3s, all_of: [pause: { node: leader }] }
checks: [strict-serializable, election-safety]
