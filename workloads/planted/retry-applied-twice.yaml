# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `retry-applied-twice`. Links between nodes are so slow that many requests
# time out, and busy leaders are isolated. Clients therefore retry within their sessions. A node
# that ignores sessions applies an addition twice. Expected verdict: pass; with
# `--plant retry-applied-twice` fail (linearizable and counter-bounds).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: leader, timeout: 150ms, retry_for: 5s }
workload:
  kind: counter
  keys: 3
  mix: { add: 2, read: 1 }
duration: 9s
faults:
  - { every: 3s, for: 1500ms, all_of: [partition: { isolate: leader, clients: true }] }
  - { at: 500ms, for: 8s, all_of: [packets: { delay: 20ms, jitter: 80ms }] }
expect:
  recovers_within: 10s
