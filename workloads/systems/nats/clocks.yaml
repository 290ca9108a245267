# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clock skew: the clocks of the leader and of all nodes jump, and others run slowly or strobe. There
# are no network faults. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 10, mix: { read: 2, write: 1 } }
duration: 20s
faults:
  - { at: 2s, for: 2s, all_of: [clock: { node: leader, jump: 1d }] }
  - { at: 6s, for: 2s, all_of: [clock: { node: all, jump: -300s }] }
  - { at: 10s, for: 3s, all_of: [clock: { node: follower, rate: 0.5 }] }
  - { at: 15s, for: 3s, all_of: [clock: { node: leader, strobe: { by: 500ms, every: 200ms } }] }
expect: { progress: 30s, recovers_within: 30s }   # an election takes up to ten seconds
