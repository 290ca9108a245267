# yaml-language-server: $schema=../../../docs/schema/workload.json
# Transactions read, write and scan ranges of keys, while the leader is isolated and killed.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: pinned, timeout: 1s }
workload: { kind: rw-register, keys: 100, mix: { r: 1, w: 2, scan: 2 } }
duration: 12s
faults:
  - { at: 1s, for: 3s, all_of: [partition: { isolate: leader }] }
  - { at: 7s, for: 1s, all_of: [kill: { node: leader }] }
checks: [strict-serializable]
