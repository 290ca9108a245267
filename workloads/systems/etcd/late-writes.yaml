# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients time out early, while the leader is briefly isolated. Writes that followers forwarded to
# it wait in connection buffers, and take effect after the heal, seconds after the timeout. A
# checker that treats such writes as failed reports false positives. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 9, rate: 200/s, routing: pinned, timeout: 300ms }
workload:
  kind: register
  keys: 12
  mix: { read: 1, write: 1 }
duration: 15s
faults:
  - { every: 5s, for: 2500ms, all_of: [partition: { isolate: leader }] }
checks: [linearizable, election-safety, state-digests]
