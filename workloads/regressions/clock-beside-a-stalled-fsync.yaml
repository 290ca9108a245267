# yaml-language-server: $schema=../../docs/schema/workload.json
# The clock of n1 is skewed while one of its threads waits for the disk. Both faults must have an
# effect. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: any }
workload: { kind: register, keys: 5, mix: { read: 2, write: 2 } }
duration: 6s
faults:
  - { at: 1s, for: 4s, all_of: [disk: { node: n1, on: fsync, stall: true }] }
  - { at: 2s, for: 2s, all_of: [clock: { node: n1, jump: 10s }] }
