# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients take leases, renew them, release them or let them expire. Expected verdict: pass; fail
# with `--set system.with.mistake=early` or `hasty`.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned }
workload: { kind: lease, keys: 2, ttl: 500ms }
duration: 6s
faults:
  - { at: 1s, for: 1s, all_of: [partition: { isolate: n2 }] }
  - { at: 3s, for: 1s, all_of: [pause: { node: n3 }] }
