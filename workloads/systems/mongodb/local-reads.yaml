# yaml-language-server: $schema=../../../docs/schema/workload.json
# As linearizable.yaml, but each node serves reads from its local state. That is the drivers'
# default for reads from secondaries. Expected verdict: fail (linearizable: stale reads).
system: { file: system.yaml, nodes: 3, with: { read_concern: local } }
clients: { count: 9, rate: 300/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 3, mix: { read: 2, write: 1 } }
duration: 20s
faults:
  - { at: 1s, for: 5s, all_of: [partition: { isolate: leader }] }
  - { at: 10s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 16s, for: 3s, all_of: [pause: { node: leader }] }
checks: [linearizable, election-safety]
