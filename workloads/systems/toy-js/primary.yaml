# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients ask the primary only, which is paused meanwhile. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: leader }
workload: { kind: register, keys: 2 }
duration: 8s
faults:
  - { at: 2s, for: 1s, all_of: [pause: { node: leader }] }
