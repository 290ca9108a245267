# yaml-language-server: $schema=../../../docs/schema/workload.json
# The master is isolated from its peers, but not from its clients, until Sentinel replaces it. The
# writes that it acknowledged meanwhile are discarded when it rejoins as a replica.
# Expected verdict: fail (set-full: elements lost). wait.yaml is the control.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 20s   # Sentinel takes ten seconds to make the old master a replica
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
checks: [set-full, election-safety]
