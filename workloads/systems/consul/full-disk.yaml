# yaml-language-server: $schema=../../../docs/schema/workload.json
# Some writes of n1 fail, as on a nearly full disk. Consul 1.7.3 continues with a hole in its log,
# and can never restart. Expected verdict: usually fail with 1.7.3 (nodes-alive).
system: { file: system.yaml, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: register, keys: 20, mix: { write: 1 } }
duration: 14s
faults:
  - { at: 1s, for: 8s, all_of: [disk: { node: n1, on: write, error: ENOSPC, share: 5% }] }
  - { at: 10s, for: 200ms, all_of: [kill: { node: n1 }] }
