# yaml-language-server: $schema=../../../docs/schema/workload.json
# A rolling upgrade from 3.4 to 3.5.1 under load, the leader last. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, next: "3.5.1" }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 14s
faults:
  - at: 1s
    sequence:
      - { for: 1s, all_of: [upgrade: { node: n1, to: next }] }
      - { for: 1s, all_of: [upgrade: { node: n2, to: next }] }
      - { for: 1s, all_of: [upgrade: { node: n3, to: next }] }
checks: [linearizable, election-safety]
