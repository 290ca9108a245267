# yaml-language-server: $schema=../../../docs/schema/workload.json
# A node is repeatedly defragmented and killed while clients write. etcd 3.5.0 to 3.5.5 may then
# apply some entries twice (etcd-io/etcd#14685). Clients may not notice, but the nodes' states
# diverge permanently. Expected verdict: fail (state-digests). defragment.yaml is the control.
system: { file: system.yaml, nodes: 3, version: "3.5.1" }
clients: { count: 9, rate: 400/s, routing: any, timeout: 1s }
workload:
  kind: register
  keys: 9
  mix: { read: 1, write: 9 }
duration: 14s
faults:
  - every: 3500ms
    sequence:
      # The kill follows at once: etcd writes to its disk again within 100 ms.
      - { for: 1ms, all_of: [hook: { name: defragment, node: n2 }] }
      - { for: 500ms, all_of: [kill: { node: n2 }] }
checks: [linearizable, election-safety, state-digests]
