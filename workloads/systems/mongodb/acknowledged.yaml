# yaml-language-server: $schema=../../../docs/schema/workload.json
# Writes are acknowledged by the primary alone. Those that an isolated primary acknowledged are
# later rolled back. Expected verdict: fail (linearizable), by lost writes.
system: { file: system.yaml, nodes: 3, with: { write_concern: 1, read_concern: local } }
clients: { count: 6, rate: 120/s, routing: leader, timeout: 2s }
workload: { kind: register, keys: 3, mix: { read: 2, write: 1 } }
duration: 20s
faults:
  - { at: 1s, for: 5s, all_of: [partition: { isolate: leader }] }
  - { at: 10s, for: 2s, all_of: [kill: { node: leader }] }
  - { at: 16s, for: 3s, all_of: [pause: { node: leader }] }
checks: [linearizable, election-safety]
