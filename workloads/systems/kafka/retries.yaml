# yaml-language-server: $schema=../../../docs/schema/workload.json
# A producer without idempotence sends a record again when its response is lost.
# Expected verdict: fail, with duplicates.
system: { file: system.yaml, nodes: 1, with: { producer: { enable.idempotence: false } } }
clients: { count: 3, rate: 30/s, timeout: 15s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 }, delivery: exactly-once }
duration: 5m
faults:
  - after: recovery
    for: 1m
    until: { served: { writes: 50 } }
    all_of: [responses: { to: clients, request: Produce, share: 20% }]
expect: { recovers_within: 30s, progress: 1m }
