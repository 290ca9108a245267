# yaml-language-server: $schema=../../../docs/schema/workload.json
# The server is partitioned from its clients, killed and paused at random, while transactions run at
# SERIALIZABLE. Run it with many seeds: `faultline run storm.yaml --repeat 10`.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { isolation: serializable } }
clients: { count: 8, rate: 200/s, routing: any, timeout: 1s }
workload: { kind: list-append, keys: 60 }
duration: 13s
faults:
  - every: 4s
    for: 1500ms
    one_of:
      - partition: { isolate: n1, clients: true }
      - partition: { isolate: n1, clients: true, direction: out }
      - kill: { node: n1 }
      - pause: { node: n1 }
checks: [strict-serializable]
