# yaml-language-server: $schema=../../../docs/schema/workload.json
# The same as power-loss-everysec.yaml with `appendfsync always`: an addition is on the disk before
# it is acknowledged. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { fsync: always } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 14s
faults:
  - { every: 4s, for: 300ms, all_of: [power_loss: { node: all }] }
checks: [set-full]
