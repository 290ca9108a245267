# yaml-language-server: $schema=../../../docs/schema/workload.json
# The "last replica standing" of KIP-966. Despite acks=all and min.insync.replicas=2, one power loss
# is enough: the last replica in sync leads again without its unsynced records, and the others then
# discard theirs. Expected verdict with Kafka 3.9: fail, with lost writes.
system: { file: system.yaml, nodes: 3 }
clients: { count: 3, rate: 30/s, timeout: 5s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 } }
duration: 5m
faults:
  - after: recovery
    sequence:
      - { on: { served: { writes: 50 } } }
      # Only replication uses this port, so the leader still reaches the controller.
      - { name: { old: leader of k0 }, inject: [packets: { to: $old, port: 9092, loss: 100% }] }
      - { on: { log: { node: $old, pattern: 'k0-0.* isr=\[\d\]' } }, within: 1m }
      - { for: 1s, all_of: [power_loss: { node: $old }] }
      - { heal: all }
      - { on: { served: { writes: 70 } }, within: 2m }
expect: { recovers_within: 30s, progress: 1m }
