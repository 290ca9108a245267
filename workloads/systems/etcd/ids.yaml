# yaml-language-server: $schema=../../../docs/schema/workload.json
# The revision of each write serves as an ID or timestamp. It must increase across leader changes.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: pinned, timeout: 1s }
workload: { kind: unique-ids, keys: 1 }
duration: 15s
faults:
  - { at: 1s, for: 3s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 10s, for: 2s, all_of: [pause: { node: leader }] }
checks: [unique-ids, monotonic-ids, election-safety, state-digests]
