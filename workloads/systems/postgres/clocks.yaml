# yaml-language-server: $schema=../../../docs/schema/workload.json
# The clock of the server jumps back and forth. Transactions are ordered by numbers, not by time.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { isolation: serializable } }
clients: { count: 10, rate: 400/s, routing: any, timeout: 2s }
workload:
  kind: list-append
  keys: 100
  txn_length: 1   # longer ones can stay blocked after a jump, until the run ends
  mix: { r: 1, append: 1 }
duration: 10s
faults:
  - { every: 3s, for: 1s, all_of: [clock: { node: n1, jump: -1d..1d }] }
checks: [strict-serializable]
