# yaml-language-server: $schema=../../../docs/schema/workload.json
# Reads use the mode `stale`, which each server serves from its local state. One server is isolated
# and keeps responding. Expected verdict: fail (linearizable: stale reads), as Consul documents.
system: { file: system.yaml, nodes: 3, with: { consistency: stale } }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload:
  kind: register
  keys: 2
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - { at: 2s, for: 5s, all_of: [partition: { isolate: follower }] }
