# yaml-language-server: $schema=../../../docs/schema/workload.json
# The schedule of asynchronous.yaml with synchronous_mode: a commit waits for a replica, and only
# that one is promoted. The old primary does not rejoin; returning-primary.yaml shows what can
# happen if it does. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 20s
faults:
  - { at: 3s, for: ever, all_of: [partition: { isolate: leader }] }
checks: [set-full]
expect: { recovers_within: 30s }
