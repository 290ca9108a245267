# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `endless-stickiness`. The leader is killed for 8 s. The other two nodes
# are healthy and reachable, so they must elect a leader. With the bug, both stay loyal to the dead
# leader and reject each other. The killed node forgets its leader when it restarts, and can vote.
# The cluster therefore recovers after the heal, and no other check detects the bug.
# Expected verdict: pass; with `--plant endless-stickiness` fail (progress).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: any, timeout: 400ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 12s
faults:
  - { at: 2s, for: 8s, all_of: [kill: { node: leader }] }
expect:
  recovers_within: 10s
