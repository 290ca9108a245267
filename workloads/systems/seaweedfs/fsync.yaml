# yaml-language-server: $schema=../../../docs/schema/workload.json
# Files are uploaded with `fsync=true` and a replica on another node. Then all nodes lose power.
# SeaweedFS 4.18 has synced the file of one volume server, but neither its index nor the replica, so
# the uploads of the last seconds cannot be found. Expected verdict: fail (set-full).
system: { file: system.yaml, nodes: 3, writeback: 30s }
clients: { count: 4, rate: 20/s, routing: any, timeout: 10s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }
duration: 25s
faults:
  - { at: 10s, for: 500ms, all_of: [power_loss: { node: all }] }
budget: unlimited
expect: { progress: 60s, recovers_within: 60s }
