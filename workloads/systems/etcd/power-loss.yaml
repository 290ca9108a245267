# yaml-language-server: $schema=../../../docs/schema/workload.json
# The leader loses power, then a majority, then all nodes at the same moment. Each write was synced
# by a majority before it was acknowledged. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload:
  kind: register
  keys: 4
  mix: { read: 4, write: 4, cas: 1 }
duration: 18s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: leader }] }
  - { at: 6s, for: 1s, all_of: [power_loss: { node: majority }] }
  - { at: 12s, for: 1s, all_of: [power_loss: { node: all }] }
checks: [linearizable, election-safety, state-digests]
expect:
  recovers_within: 10s
