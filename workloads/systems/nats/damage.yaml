# yaml-language-server: $schema=../../../docs/schema/workload.json
# Ten bits are flipped in each message file of one of three nodes, while it is down. Then the leader
# is killed, and the corrupted node may be elected. Expected verdict: fail in some runs
# (linearizable), by lost writes; otherwise pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 50, mix: { read: 1, write: 1 } }
duration: 25s
faults:
  - { at: 5s, for: 500ms, all_of: [damage: { node: follower, files: "**/*.blk", bitflip: 10 }] }
  - { at: 10s, for: 9s, all_of: [kill: { node: leader }] }
expect: { progress: 30s, recovers_within: 30s }   # an election takes up to ten seconds
