# yaml-language-server: $schema=../../../docs/schema/workload.json
# As lost-update.yaml, but through the client adapter bridge.py. Expected verdict: fail
# (linearizable, counter-bounds).
system: { file: system-stdio.yaml, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: pinned }
workload: { kind: counter, keys: 1 }
duration: 5s
faults: none
