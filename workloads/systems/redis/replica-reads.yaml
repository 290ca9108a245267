# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients are pinned to their nodes: all of them read, and those at the master write. An isolated
# replica keeps serving its old state. Expected verdict: fail (linearizable: stale reads).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload:
  kind: register
  keys: 2
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - { at: 2s, for: 5s, all_of: [partition: { isolate: follower }] }
checks: [linearizable, election-safety]
