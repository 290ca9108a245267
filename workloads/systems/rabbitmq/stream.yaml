# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients append to a stream and read it as a whole. Nodes are killed, isolated and paused.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: any, timeout: 3s }
workload: { kind: set-full, keys: 1, mix: { add: 20, read: 1 } }
duration: 60s
faults:
  - every: 8s
    for: { draw: 1s..5s }
    one_of:
      - kill: { node: any }
      - partition: { isolate: any }
      - pause: { node: any }
expect: { progress: 30s, recovers_within: 30s, faults: 0 }
