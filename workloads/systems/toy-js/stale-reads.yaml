# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients read at backups, one of which is partitioned from the primary. It keeps serving its old
# state. Expected verdict: fail (linearizable: stale reads).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned }
workload: { kind: register, keys: 2, mix: { read: 2, write: 1 } }
duration: 8s
faults:
  - { at: 2s, for: 3s, all_of: [partition: { isolate: n3 }] }
