system: { kind: raft, nodes: 3 }
clients: { count: 4, rate: 40/s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }
duration: 1s
faults:
  - { at: 200ms, for: 500ms, all_of: [partition: { isolate: leader }] }
expect: { ok: { read: 1000 } }
