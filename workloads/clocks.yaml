# yaml-language-server: $schema=../docs/schema/workload.json
# Clock skew on individual nodes: jumps and drift. The reference node uses only the monotonic clock,
# so skewing the wall clock alone would have no effect. Skew may cause elections, but must not
# violate safety. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: pinned }
workload:
  kind: register
  keys: 5
  mix: { read: 5, write: 4, cas: 1 }
duration: 20s
faults:
  - { at: 1s, for: 2s, all_of: [clock: { node: all, which: both, jump: 1ms..1d }] }
  - at: 5s
    for: 3s
    all_of:
      - clock: { node: leader, which: monotonic, rate: 0.2 }
      - clock: { node: follower, which: monotonic, rate: 5 }
  - { at: 10s, for: 2s, all_of: [clock: { node: leader, which: both, jump: 1h }] }
  # A node restarts while its clock is skewed.
  - { at: 14s, for: 3s, all_of: [clock: { node: n2, which: both, jump: 5m, rate: 1.5 }] }
  - { at: 15s, for: 500ms, all_of: [kill: { node: n2 }] }
expect:
  recovers_within: 10s
