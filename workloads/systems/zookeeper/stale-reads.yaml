# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients only read at their nodes, while messages to one node after another are delayed and a
# follower is isolated. Expected verdict: fail (linearizable: stale reads), as documented.
# linearizable.yaml is the control.
system: { file: system.yaml, nodes: 3, with: { before_reads: nothing } }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload:
  kind: register
  keys: 2
  mix: { read: 2, write: 1 }
duration: 12s
faults:
  - { at: 1s, for: 4s, all_of: [packets: { delay: 100ms, to: follower }] }
  - { at: 7s, for: 2s, all_of: [partition: { isolate: follower }] }
checks: [linearizable, election-safety]
