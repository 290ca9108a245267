# yaml-language-server: $schema=../docs/schema/workload.json
# The unsafe way to replace a disk. Two voters are wiped, rejoin under their old names with empty
# disks, and vote again. The third voter, which has everything they had acknowledged, is isolated.
# The two empty nodes form a majority and elect a leader with an empty log, so acknowledged writes
# are lost. The nodes are correct; the procedure is not. replaced-machine.yaml shows the safe way.
# Expected verdict: fail (commit-stability, because a voter lost committed entries, and
# linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: any, timeout: 500ms }
workload:
  kind: register
  keys: 3
  mix: { read: 5, write: 4 }
duration: 8s
faults:
  - { at: 2s, for: 4s, all_of: [partition: { isolate: n1 }] }
  - { at: 2500ms, for: 300ms, all_of: [wipe: { node: [n2, n3] }] }
expect:
  recovers_within: 10s
