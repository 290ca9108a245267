# yaml-language-server: $schema=../docs/schema/workload.json
# A rolling upgrade under load: each node in turn restarts on its data with another binary. For a
# while two versions form one cluster. `--next-bin PATH` names the new binary, and is required.
# Stresses wire and disk formats, and leadership transfer. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 200/s, routing: leader, timeout: 500ms }
workload:
  kind: register
  keys: 5
  mix: { read: 4, write: 4, cas: 2 }
duration: 12s
faults:
  - at: 1s
    sequence:
      - { for: 2s, all_of: [upgrade: { node: n1, to: next }] }
      - { for: 2s, all_of: [upgrade: { node: n2, to: next }] }
      - { for: 2s, all_of: [upgrade: { node: n3, to: next }] }
expect:
  recovers_within: 10s
