# yaml-language-server: $schema=../../../docs/schema/workload.json
# Redis Streams, with the schedule of acknowledged.yaml. Entries that the isolated master
# acknowledged are missing from its successor's stream, and the final consumer reads past them.
# Expected verdict: fail (stream: lost writes).
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: stream, keys: 1, mix: { send: 1 } }   # nothing is polled before the end
duration: 20s   # Sentinel takes ten seconds to make the old master a replica
faults:
  - { at: 1s, for: 7s, all_of: [partition: { isolate: leader }] }
checks: [stream, election-safety]
