# yaml-language-server: $schema=../../../docs/schema/workload.json
# The followers fall out of sync, and the leader goes on alone until it is killed. An unclean
# election then chooses a replica without its last records.
# Expected verdict: fail, with lost writes.
system:
  file: system.yaml
  nodes: 3
  with: { topic: { unclean.leader.election.enable: true, min.insync.replicas: 1 } }
clients: { count: 3, rate: 30/s, timeout: 5s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 } }
duration: 5m
faults:
  - after: recovery
    sequence:
      # Only replication uses this port, so the leader still reaches the controller.
      - { name: { old: leader of k0 }, inject: [packets: { to: $old, port: 9092, loss: 100% }] }
      - { on: { log: { node: $old, pattern: 'k0-0.* isr=\[\d\]' } }, within: 1m }
      - { on: { served: { writes: 20 } }, within: 1m, inject: [kill: { node: $old }] }
      - { name: { new: leader of k0 }, within: 1m }   # waits for another leader
      - { heal: all }
      - { on: { served: { writes: 40 } }, within: 1m }
expect: { recovers_within: 30s, progress: 1m }
