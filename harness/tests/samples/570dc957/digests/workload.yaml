system: { file: etcd.yaml, nodes: 3 }
clients: { count: 3, rate: 10/s }
workload: { kind: unique-ids, keys: 1 }
duration: 6s
faults: [{ at: 2s, for: 1s, all_of: [pause: { node: follower }] }]
