# yaml-language-server: $schema=../../../docs/schema/workload.json
# Two nodes of five miss messages. Of the three that have them, two are killed and one is replaced
# (nats-server#7545). The new server has an empty disk, and must not elect one of the first two.
# Every message is synced before it is acknowledged, which needs 2.10 or later.
# Expected verdict: sometimes fail with 2.12.1 (lost writes); pass with 2.15.1.
system: { file: system.yaml, nodes: 5, with: { sync: always, replicas: 5 } }
clients: { count: 5, rate: 20/s, routing: pinned, timeout: 2s }
workload: { kind: stream, keys: 1, mix: { send: 1 } }   # nothing is read before the end
duration: 35s
faults:
  - at: 2s
    for: 13s
    all_of: [partition: { grudge: { n4: [n1, n2, n3], n5: [n1, n2, n3] }, direction: both }]
  - { at: 14s, for: 3s, all_of: [kill: { node: n1 }] }
  - { at: 14s, for: 20s, all_of: [kill: { node: n2 }] }
  - { at: 14100ms, for: 1s, all_of: [replace: { node: n3 }] }
expect: { progress: 2m, recovers_within: 2m }   # returning-leader.yaml shows why so long
