# yaml-language-server: $schema=../../../docs/schema/workload.json
# A consumer group processes each record in a transaction that also commits its offset. It
# rebalances whenever a member crashes or subscribes again, while brokers fail.
# Expected verdict: pass, so no record is skipped or processed twice.
system: { file: system.yaml, nodes: 3 }
clients: { count: 3, rate: 30/s, timeout: 15s }
workload:
  kind: stream
  keys: 4
  mix: { txn: 100, send: 50, subscribe: 2, crash: 1 }
  delivery: exactly-once
duration: 5m
faults:
  - after: recovery
    sequence:
      - { on: { served: { writes: 200 } }, for: 6s, all_of: [kill: { node: leader of k0 }] }
  - after: recovery
    sequence:
      - { on: { served: { writes: 200 } }, for: 8s, all_of: [partition: { isolate: leader }] }
      - { on: { served: { writes: 200 } }, within: 2m }
expect: { recovers_within: 1m, progress: 1m }
