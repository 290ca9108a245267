# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients use only the primary, which is killed. Its successor is then isolated. With `BEFORE`, a
# deposed primary serves no reads. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { consistency: BEFORE } }
clients: { count: 6, rate: 30/s, routing: leader, timeout: 2s }
workload: { kind: list-append, keys: 100 }
duration: 80s   # a failover takes about 22 s
faults:
  - { at: 4s, for: 15s, all_of: [kill: { node: leader }] }
  - { at: 50s, for: 25s, all_of: [partition: { isolate: leader }] }
expect: { recovers_within: 60s }
