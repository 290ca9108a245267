# yaml-language-server: $schema=../docs/schema/workload.json
# Clients add, remove and look up a few contended elements, while the leader is isolated and killed.
# Each element of a set must behave like a separate boolean. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: pinned }
workload:
  kind: set
  keys: 2
  elements: 8
  mix: { add: 2, remove: 2, contains: 3 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 1s, all_of: [pause: { node: leader }] }
expect:
  recovers_within: 10s
