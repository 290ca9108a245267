# yaml-language-server: $schema=../../../docs/schema/workload.json
# As acknowledged.yaml, but an addition succeeds only if WAIT confirms it on a replica. The isolated
# master has no replica, so its additions are indeterminate. This does not make Redis safe in
# general, but nothing is lost in this schedule. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { wait: 1 } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 20s   # Sentinel takes ten seconds to make the old master a replica
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
checks: [set-full, election-safety]
