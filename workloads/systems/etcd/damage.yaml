# yaml-language-server: $schema=../../../docs/schema/workload.json
# Flips bits in a follower's log. etcd correctly rejects the log and panics, and the other nodes
# keep serving. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: any, timeout: 1s }
workload: { kind: register, keys: 5, mix: { read: 1, write: 2 } }
duration: 8s
faults:
  - { at: 3s, for: 1s, all_of: [damage: { node: follower, files: "member/wal/*.wal", bitflip: 3 }] }
expect: { progress: 15s, recovers_within: 15s }
