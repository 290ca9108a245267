# yaml-language-server: $schema=../../../docs/schema/workload.json
# An isolated leader appends messages that it cannot commit. Its successor is killed just as it
# rejoins. The two remaining nodes are a majority, but the old leader takes two seconds to discard
# each of those messages. Expected verdict: fail with 2.15.1 (recovery).
system: { file: system.yaml, nodes: 3 }
clients: { count: 9, rate: 20/s, routing: pinned, timeout: 2s }
workload: { kind: stream, keys: 1, mix: { send: 1 } }   # nothing is read before the end
duration: 25s
faults:
  - { at: 1s, for: 22s, all_of: [partition: { isolate: leader }] }
  - { at: 22900ms, for: ever, all_of: [kill: { node: leader }] }
expect: { progress: 30s, recovers_within: 20s }
