# yaml-language-server: $schema=../../../docs/schema/workload.json
# The primary loses power, then a majority, then all nodes. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 3, mix: { read: 2, write: 1 } }
duration: 20s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: leader }] }
  - { at: 7s, for: 1s, all_of: [power_loss: { node: majority }] }
  - { at: 13s, for: 1s, all_of: [power_loss: { node: all }] }
checks: [linearizable, election-safety]
expect: { recovers_within: 40s }   # it reads 100 MB of log before it responds
