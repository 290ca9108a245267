# yaml-language-server: $schema=../../../docs/schema/workload.json
# Retries without idempotence duplicate records, but lose none. Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { producer: { enable.idempotence: false } } }
clients: { count: 3, rate: 30/s, timeout: 15s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 }, delivery: at-least-once }
duration: 5m
faults:
  - after: recovery
    for: 1m
    until: { served: { writes: 50 } }
    all_of: [responses: { to: clients, request: Produce, share: 20% }]
expect: { recovers_within: 30s, progress: 1m }
