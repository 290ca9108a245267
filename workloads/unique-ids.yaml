# yaml-language-server: $schema=../docs/schema/workload.json
# A replicated counter generates IDs, while leaders are isolated, killed and paused. No ID may be
# generated twice. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: any, timeout: 300ms, retry_for: 8s }
workload:
  kind: unique-ids
  keys: 1
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 1s, all_of: [pause: { node: leader }] }
expect:
  recovers_within: 10s
