# yaml-language-server: $schema=../../../docs/schema/workload.json
# By default Kafka relies on replication, and does not sync records. So a power loss of all replicas
# loses acknowledged ones. Expected verdict: fail, with lost writes.
system: { file: system.yaml, nodes: 3 }
clients: { count: 3, rate: 30/s, timeout: 5s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 } }
duration: 5m
faults:
  - after: recovery
    sequence:
      - { on: { served: { writes: 50 } }, for: 1s, all_of: [power_loss: { node: all }] }
      - { on: { served: { writes: 70 } }, within: 2m }
expect: { recovers_within: 30s, progress: 1m }
