# yaml-language-server: $schema=../../../docs/schema/workload.json
# A stream with a consumer group. The master is isolated from its peers, but not from its clients,
# until Sentinel replaces it. The messages that it acknowledged meanwhile are discarded.
# Expected verdict: fail (delivery: lost messages).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: broker, keys: 2, mix: { publish: 2, receive: 1 } }
duration: 20s   # Sentinel takes ten seconds to make the old master a replica
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
expect: { redelivers_within: 2s }
