# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients also read on secondaries, one of which is cut off for a moment. Expected verdict: fail
# (linearizable: stale read), as documented. `--set system.with.consistency=BEFORE` is the control.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: near, timeout: 2s }
workload: { kind: register, keys: 2, mix: { read: 2, write: 1 } }
duration: 12s
faults:
  - { at: 3s, for: 4s, all_of: [partition: { isolate: follower }] }
