system: { file: system.yaml, nodes: 3 }
clients: { count: 3, rate: 20/s }
workload: { kind: register, keys: 1, mix: { read: 1, write: 1 } }
duration: 10s
faults:
  - { at: 2s, for: 7s, all_of: [kill: { node: n3 }] }
  - { at: 2500ms, for: 500ms, all_of: [kill: { node: n2 }] }
expect: { progress: { within: 2s } }
