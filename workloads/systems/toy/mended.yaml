# yaml-language-server: $schema=../../../docs/schema/workload.json
# The fixed server: one node serializes all operations, while the others are partitioned from it and
# paused. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { server: mended.py } }
clients: { count: 6, rate: 100/s, routing: pinned }
workload: { kind: counter, keys: 1 }
duration: 10s
faults:
  - { at: 2s, for: 2s, all_of: [partition: { isolate: n2 }] }
  - { at: 6s, for: 2s, all_of: [pause: { node: n3 }] }
