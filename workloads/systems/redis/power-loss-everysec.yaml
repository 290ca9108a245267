# yaml-language-server: $schema=../../../docs/schema/workload.json
# All nodes lose power at the same moment, repeatedly. With `appendfsync everysec` Redis
# acknowledges additions that reach the disk up to a second later. Expected verdict: fail (set-full:
# elements lost). power-loss-always.yaml is the control.
system: { file: system.yaml, nodes: 3, with: { fsync: everysec } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 14s
faults:
  - { every: 4s, for: 300ms, all_of: [power_loss: { node: all }] }
checks: [set-full]
