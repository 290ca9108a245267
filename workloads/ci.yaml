# yaml-language-server: $schema=../docs/schema/workload.json
# A smoke test for every build: an isolated, a killed and a paused leader, and a network partition,
# in about ten seconds. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 5, rate: 100/s, routing: pinned }
workload:
  kind: register
  keys: 4
  mix: { read: 5, write: 4, cas: 1 }
duration: 11s
faults:
  - { at: 500ms, for: 1s, all_of: [partition: { isolate: leader }] }
  - { at: 3s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 6s, for: 1s, all_of: [pause: { node: leader }] }
  - { at: 9s, for: 1s, all_of: [partition: { shape: halves }] }
expect:
  recovers_within: 10s
