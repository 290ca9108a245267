# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients add to counters, each at its own node. Additions are lost even without faults.
# Expected verdict: fail (linearizable, counter-bounds).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: pinned }
workload: { kind: counter, keys: 1 }
duration: 5s
faults: none
