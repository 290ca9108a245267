# yaml-language-server: $schema=../../../docs/schema/workload.json
# Only the stream's leader serves reads, but it does not confirm its leadership. It is isolated
# until the others elect a new leader, and keeps responding a little longer. Expected verdict: fail
# in most runs (linearizable: stale reads).
system: { file: system.yaml, nodes: 3 }
clients: { count: 12, rate: 240/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 2, mix: { read: 6, write: 1 } }
duration: 18s
faults:
  - { at: 2s, for: 14s, all_of: [partition: { isolate: leader }] }
expect: { progress: 30s, recovers_within: 30s }   # an election takes up to ten seconds
