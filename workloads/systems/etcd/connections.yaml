# yaml-language-server: $schema=../../../docs/schema/workload.json
# TCP connections between nodes and to clients are reset, left half open, broken after some data,
# and slow to close. A request on a broken connection may or may not have taken effect.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 15s
faults:
  - { at: 1s, for: 1s, all_of: [connections: { reset: true }] }
  - { at: 3s, for: 1s, all_of: [connections: { reset: true, from: clients }] }
  - { at: 5s, for: 2s, all_of: [connections: { half_open: true, from: leader }] }
  - { at: 8s, for: 2s, all_of: [connections: { limit: 5kB, from: clients }] }
  - { at: 11s, for: 3s, all_of: [connections: { slow_close: 1s }, connections: { limit: 10kB }] }
