# yaml-language-server: $schema=../docs/schema/workload.json
# Shows that lease reads are unsafe if a process can pause. A lease relies on its node's ticks,
# which stop during a pause. Each node in turn is paused and isolated for longer than a lease, so
# one of the three faults hits the leader. The others elect a new leader and keep writing. The old
# leader resumes while still isolated, and serves stale reads until its lease expires.
# Expected verdict: fail (linearizable). With `reads: read-index` it passes, because the old leader
# cannot reach a majority.
system: { kind: raft, nodes: 3, reads: lease }
clients: { count: 24, rate: 480/s, routing: pinned, timeout: 3s }
workload:
  kind: register
  keys: 2
  mix: { read: 3, write: 1 }
duration: 12s
faults:
  - { at: 1s, for: 1500ms, all_of: [pause: { node: n1 }] }
  - { at: 1s, for: 2s, all_of: [partition: { isolate: n1 }] }
  - { at: 4500ms, for: 1500ms, all_of: [pause: { node: n2 }] }
  - { at: 4500ms, for: 2s, all_of: [partition: { isolate: n2 }] }
  - { at: 8s, for: 1500ms, all_of: [pause: { node: n3 }] }
  - { at: 8s, for: 2s, all_of: [partition: { isolate: n3 }] }
expect:
  recovers_within: 10s
