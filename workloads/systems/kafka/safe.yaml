# yaml-language-server: $schema=../../../docs/schema/workload.json
# With acks=all, min.insync.replicas=2 and idempotence, which are the defaults here, no record is
# lost, duplicated or reordered. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 3, rate: 30/s, timeout: 1m }
workload: { kind: stream, keys: 3, mix: { send: 3, poll: 1 }, in_flight: 5 }
duration: 5m
faults:
  - after: recovery
    sequence:
      # Kafka can lose the first record that a producer sends to a partition (docs/findings.md).
      - { on: { served: { writes: 500 } } }
      - { for: 8s, all_of: [partition: { isolate: leader of k0 }] }
  - { after: recovery, for: 6s, all_of: [kill: { node: leader of k1 }] }
  - { after: recovery, for: 8s, all_of: [partition: { isolate: leader }] }
expect: { recovers_within: 1m, progress: { within: 40s, of: writes } }
