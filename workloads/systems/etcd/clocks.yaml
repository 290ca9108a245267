# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clock skew on individual nodes: jumps, strobing and drift. etcd times elections and leases by
# durations, so skew may cause elections, but must not violate safety. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload:
  kind: register
  keys: 4
  mix: { read: 4, write: 4, cas: 1 }
duration: 16s
faults:
  - { at: 1s, for: 2s, all_of: [clock: { node: all, jump: -1d..1d }] }
  - { at: 5s, for: 3s, all_of: [clock: { node: leader, strobe: { by: 4ms..262s, every: 20ms } }] }
  - { at: 10s, for: 4s, all_of: [clock: { node: leader, which: both, rate: 0.2 }] }
checks: [linearizable, election-safety, state-digests]
expect:
  recovers_within: 10s
