# yaml-language-server: $schema=../../../docs/schema/workload.json
# A table as a job queue: `for update skip locked` takes the first unclaimed job. The server is
# killed and paused. Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { isolation: read-committed } }
clients: { count: 6, rate: 200/s }
workload: { kind: broker, keys: 2, delivery: exactly-once }
duration: 12s
faults:
  - { at: 2s, for: 1s, all_of: [kill: { node: n1 }] }
  - { at: 8s, for: 1500ms, all_of: [pause: { node: n1 }] }
expect: { redelivers_within: 2s }
