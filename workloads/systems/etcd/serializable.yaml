# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients use serializable reads, which each node serves from its local state. One node is isolated
# and keeps responding, while the others keep writing. Expected verdict: fail (linearizable: stale
# reads), as etcd documents. linearizable.yaml uses the default reads.
system: { file: system.yaml, nodes: 3, with: { serializable: true } }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload:
  kind: register
  keys: 2
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - { at: 2s, for: 5s, all_of: [partition: { isolate: follower }] }
checks: [linearizable, election-safety, state-digests]
