system: { file: system.yaml, nodes: 5, with: { sync: always, replicas: 5 } }
clients: { count: 5, rate: 50/s, routing: pinned, timeout: 2s }
workload: { kind: stream, keys: 1, mix: { send: 1 } }   # nothing is read before the end
duration: 25s
faults:
  - { at: 2s, for: 2s, all_of: [partition: { grudge: { n1: [n2, n3, n4], n5: [n2, n3, n4] }, direction: both, mode: reject }] }
  - { at: 3800ms, for: 18s, all_of: [kill: { node: [n2, n3] }] }
  - { at: 3900ms, for: 500ms, all_of: [replace: { node: n4 }] }
expect: { progress: off, recovers_within: 30s }
