# yaml-language-server: $schema=../../../docs/schema/workload.json
# With acks=1, an isolated leader acknowledges records that no other replica has. It discards them
# when it returns. Expected verdict: fail, with lost writes.
system: { file: system.yaml, nodes: 3, with: { producer: { acks: 1, retries: 0 } } }
clients: { count: 3, rate: 30/s, timeout: 5s }
workload: { kind: stream, keys: 1, mix: { send: 3, poll: 1 } }
duration: 5m
faults:
  - after: recovery
    sequence:
      - { name: { old: leader of k0 }, inject: [partition: { isolate: $old }] }
      - { name: { new: leader of k0 }, within: 1m }   # waits for another leader
      - { heal: all }
      - { on: { log: { node: $old, pattern: 'k0-0.* Truncating' } }, within: 30s }
      - { on: { served: { writes: 10 } }, within: 30s }
expect: { recovers_within: 20s, progress: 1m }
