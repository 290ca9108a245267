system: { kind: raft, nodes: 3 }
clients: { count: 4, rate: 40/s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }
duration: 2s
faults:
  - { at: 300ms, for: 1s, all_of: [partition: { isolate: leader }] }
