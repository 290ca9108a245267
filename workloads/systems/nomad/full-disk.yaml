# yaml-language-server: $schema=../../../docs/schema/workload.json
# Some writes of the followers fail, as on nearly full disks. The leader then sends them only
# heartbeats, and never another entry (like hashicorp/raft#612). Expected verdict: fail with 1.11.3
# (state-digests; recovery if both followers are affected).
system: { file: system.yaml, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: leader, timeout: 2s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 10s
faults:
  - { at: 1s, for: 8s, all_of: [disk: { node: followers, on: write, error: ENOSPC, share: 2% }] }
expect: { recovers_within: 30s }
