# yaml-language-server: $schema=../docs/schema/workload.json
# Crash recovery: the leader, a random node, and once all nodes are killed and restart from disk.
# Acknowledged writes must survive. Stresses the durability of the log and the vote.
# Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 5
  mix: { read: 4, write: 4, cas: 2 }
duration: 20s
faults:
  - { at: 1s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 5s, for: 1s, all_of: [kill: { node: any }] }
  - { at: 9s, for: 1s, all_of: [kill: { node: all }] }
  - { at: 15s, for: 1s, all_of: [kill: { node: leader }] }
expect:
  recovers_within: 10s
