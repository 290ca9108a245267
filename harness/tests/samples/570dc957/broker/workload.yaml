system: { kind: postgres, nodes: 1 }
clients: { count: 2, rate: 20/s }
workload: { kind: broker, keys: 1 }
duration: 3s
faults: [{ at: 1s, for: 500ms, all_of: [pause: { node: n1 }] }]
expect: { redelivers_within: 5s }
