# yaml-language-server: $schema=../../../docs/schema/workload.json
# The primary is isolated from its peers, but not from its clients, until Patroni promotes a
# replica. Without synchronous_mode, the writes that it acknowledged meanwhile are lost.
# Expected verdict: fail (set-full: elements lost). synchronous.yaml is the control.
system: { file: system.yaml, nodes: 3, with: { synchronous: false } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 20s
faults:
  - { at: 3s, for: ever, all_of: [partition: { isolate: leader }] }
checks: [set-full]
expect: { recovers_within: 30s }
