# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients read, write and conditionally write objects, while one node of four is paused at a
# time. No request times out. Expected verdict: pass.
system: { file: system.yaml, nodes: 4 }
clients: { count: 8, rate: 30/s, routing: pinned, timeout: 20s }
workload: { kind: register, keys: 6 }
duration: 20s
faults:
  - { every: 5s, for: 1s, all_of: [pause: { node: any }] }
expect: { recovers_within: 40s }
