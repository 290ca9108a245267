system: { file: system.yaml, nodes: 1 }
clients: { count: 2, rate: 40/s, timeout: 10s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 2 } }
duration: 2s
faults: none
