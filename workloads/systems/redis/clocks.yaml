# yaml-language-server: $schema=../../../docs/schema/workload.json
# The clocks of all nodes jump by up to five minutes. Sentinel distrusts its clock for a while, and
# does not fail over. Additions wait for a replica. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { wait: 1 } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 14s
faults:
  - { every: 3s, for: 1s, all_of: [clock: { node: all, jump: -5m..5m }] }
checks: [set-full, election-safety]
