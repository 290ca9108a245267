# yaml-language-server: $schema=../../../docs/schema/workload.json
# As acknowledged.yaml, but an addition succeeds only if WAIT confirms it on the replica.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 6, with: { wait: 1 } }
clients: { count: 6, rate: 60/s, routing: pinned }
workload: { kind: set-full, keys: 6, mix: { add: 1 } }   # nothing is read before the end
duration: 12s
faults:
  - { at: 2s, for: 7s, all_of: [partition: { isolate: leader }] }
