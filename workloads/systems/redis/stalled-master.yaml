# yaml-language-server: $schema=../../../docs/schema/workload.json
# The disk of the master stalls, twice, and Sentinel replaces it. No epoch may have two masters.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { wait: 1 } }
clients: { count: 3, rate: 60/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }
duration: 24s
faults:
  - { at: 2s, for: 8s, all_of: [disk: { node: leader, on: fsync, stall: true }] }
  - { at: 14s, for: 8s, all_of: [disk: { node: leader, on: fsync, stall: true }] }
checks: [set-full, election-safety]
expect: { progress: 15s, recovers_within: 15s }
