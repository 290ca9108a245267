# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `conflict-tail-kept`. The leader is isolated, and its pinned clients keep
# writing. The tail of its log then conflicts with its successor's log, which must overwrite it.
# Expected verdict: pass; with `--plant conflict-tail-kept` fail (log-matching,
# state-machine-safety, and usually linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: pinned, timeout: 200ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 6s
faults:
  - { at: 1s, for: 1500ms, all_of: [partition: { isolate: leader }] }
  - { at: 3500ms, for: 1500ms, all_of: [partition: { isolate: leader }] }
expect:
  recovers_within: 10s
