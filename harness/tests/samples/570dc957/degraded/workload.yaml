system: { file: system.yaml, nodes: 1 }
clients: { count: 2, rate: 40/s }
workload: { kind: counter, keys: 1 }
duration: 6s
faults: [{ at: 4s, for: 300ms, all_of: [kill: { node: n1 }] }]
expect: { recovers_within: 3s }
