# yaml-language-server: $schema=../../../docs/schema/workload.json
# A stream and its consumers, while all nodes lose power at once. NATS acknowledges messages before
# they are on disk, and reuses the sequence numbers of lost ones. Expected verdict: fail (stream:
# inconsistent offsets).
system: { file: system.yaml, nodes: 3 }
clients: { count: 4, rate: 100/s, routing: pinned, timeout: 2s }
workload: { kind: stream, keys: 1, mix: { send: 1, poll: 1 } }
duration: 12s
faults:
  - { at: 5s, for: 1s, all_of: [power_loss: { node: all }] }
checks: [stream]
