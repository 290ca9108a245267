# yaml-language-server: $schema=../../../docs/schema/workload.json
# A primary is isolated from its peers, but not from clients, until its replica takes over. The
# writes that it acknowledged meanwhile are discarded when it rejoins.
# Expected verdict: fail (set-full: elements lost). wait.yaml is the control.
system: { file: system.yaml, nodes: 6 }
clients: { count: 6, rate: 60/s, routing: pinned }
workload: { kind: set-full, keys: 6, mix: { add: 1 } }   # nothing is read before the end
duration: 12s
faults:
  - { at: 2s, for: 7s, all_of: [partition: { isolate: leader }] }
