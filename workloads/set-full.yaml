# yaml-language-server: $schema=../docs/schema/workload.json
# Each element is added once, and reads return the whole set. Every read that begins after an
# element was acknowledged must contain it, until the end. Stresses stale reads and lost writes.
# Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 5, rate: 100/s, routing: pinned }
workload:
  kind: set-full
  keys: 2
  mix: { add: 4, read: 1 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 10s, for: 2s, all_of: [partition: { shape: halves }] }
expect:
  recovers_within: 10s
