# yaml-language-server: $schema=../docs/schema/workload.json
# The leader is repeatedly isolated (both ways, one way, also from clients), killed or paused while
# clients write. Stresses elections, and the responses of deposed leaders. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: pinned }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 30s
faults:
  - every: 5s
    for: 2s
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: out }
      - partition: { isolate: leader, direction: in, clients: true }
      - kill: { node: leader }
      - pause: { node: leader }
expect:
  recovers_within: 10s
