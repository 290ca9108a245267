# yaml-language-server: $schema=../docs/schema/workload.json
# Power loss: nodes are killed and lose their unsynced writes. It hits the leader, then a majority,
# then twice the whole cluster, once with torn writes. Acknowledged writes and votes must survive,
# and be durable on a majority when they are acknowledged. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 300/s, routing: leader }
workload:
  kind: register
  keys: 5
  mix: { read: 4, write: 4, cas: 2 }
duration: 20s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: leader }] }
  - { at: 5s, for: 1s, all_of: [power_loss: { node: majority }] }
  - { at: 9s, for: 1s, all_of: [power_loss: { node: all }] }
  - { at: 14s, for: 1s, all_of: [power_loss: { node: all, torn: { of: last } }] }
expect:
  copies: majority
  recovers_within: 10s
