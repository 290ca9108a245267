system: { kind: raft, nodes: 3 }
clients: { count: 3, rate: 20/s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }
duration: 14s
faults:
  - at: 2s
    sequence:
      - { for: 1s, next: 50ms, all_of: [partition: { isolate: leader }] }
      - { rest: 8s }
expect: { progress: { within: 5s }, recovers_within: 5s }
