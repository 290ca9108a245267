# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `ack-before-commit`. The leader is isolated, and acknowledges writes that
# are only in its own log. They are lost when it follows its successor. CheckQuorum makes it step
# down after half a second, so there are several attempts. Expected verdict: pass; with
# `--plant ack-before-commit` fail (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: pinned }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - { at: 1s, for: 1500ms, all_of: [partition: { isolate: leader }] }
  - { at: 3s, for: 1500ms, all_of: [partition: { isolate: leader }] }
  - { at: 5s, for: 1500ms, all_of: [partition: { isolate: leader }] }
  - { at: 7s, for: 1500ms, all_of: [partition: { isolate: leader }] }
expect:
  recovers_within: 10s
