# yaml-language-server: $schema=../docs/schema/workload.json
# A ring partition in which every node reaches a different majority. Stresses elections that disrupt
# a working leader. PreVote prevents them, so there is no later leader whose log could be checked.
# Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: any }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 20s
faults:
  - every: 5s
    for: 3s
    all_of:
      - partition: { shape: majorities-ring }
expect:
  recovers_within: 10s
