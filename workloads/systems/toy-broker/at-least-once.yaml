# yaml-language-server: $schema=../../../docs/schema/workload.json
# Some consumers crash or forget a message, which must be redelivered. Expected verdict: pass; fail
# with `--set system.with.mistake=forgetful`.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned }
workload: { kind: broker, keys: 2 }
duration: 5s
faults:
  - { at: 1s, for: 1s, all_of: [partition: { isolate: n2 }] }
  - { at: 3s, for: 1s, all_of: [pause: { node: n3 }] }
expect: { redelivers_within: 2s }
