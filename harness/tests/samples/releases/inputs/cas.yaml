system: { file: register.yaml, nodes: 1 }
clients: { count: 3, rate: 30/s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1, cas: 2 } }
duration: 2s
faults:
  - { at: 500ms, for: 300ms, all_of: [pause: { node: n1 }] }
