# yaml-language-server: $schema=../../../docs/schema/workload.json
# A follower loses power, then all nodes at the same moment. Each write was synced by a majority
# before it was acknowledged. But ZooKeeper does not sync the snapshot that it takes at its first
# start, and without one it refuses its own log. Expected verdict: fail (nodes-alive).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload:
  kind: register
  keys: 2
  mix: { read: 2, write: 1 }
duration: 20s
faults:
  - { at: 2s, for: 1s, all_of: [power_loss: { node: follower }] }
  - { at: 8s, for: 1s, all_of: [power_loss: { node: all }] }
checks: [linearizable, election-safety]
expect: { recovers_within: 20s }
