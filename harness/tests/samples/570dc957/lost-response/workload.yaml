system: { file: system.yaml, nodes: 1 }
clients: { count: 2, rate: 20/s, timeout: 20s }
workload: { kind: set-full, keys: 1, mix: { add: 3, read: 1 } }
duration: 1m
faults:
  - after: recovery
    sequence:
      - on: { operations: 5 }
      - for: 30s
        until: { operations: 10 }
        all_of: [responses: { request: '(?is)^PUT .*if-none-match', nth: 1..2, instead: close }]
