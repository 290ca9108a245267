# yaml-language-server: $schema=../../../docs/schema/workload.json
# All nodes lose power at the same moment. JetStream acknowledges messages that reach the disk up to
# two minutes later (`sync_interval`). Expected verdict: fail (linearizable), by lost writes.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
# With few keys, new writes can overwrite every loss before a client reads it.
workload: { kind: register, keys: 20, mix: { read: 2, write: 1 } }
duration: 14s
faults:
  - { at: 6s, for: 1s, all_of: [power_loss: { node: all }] }
expect: { progress: 30s, recovers_within: 30s }   # an election takes up to ten seconds
