# yaml-language-server: $schema=../../../docs/schema/workload.json
# Patroni and etcd are paused on the primary until a replica has taken over. Patroni 3.0.2 then
# overwrites the lock of the new primary, whose commits are lost despite synchronous_mode.
# Expected verdict: fail in some runs (set-full: elements lost); fixed in 3.0.3.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 25s
faults:
  - { at: 2s, for: 15s, all_of: [pause: { node: leader }] }
checks: [set-full]
expect: { recovers_within: 30s }
