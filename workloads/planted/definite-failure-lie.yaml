# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `definite-failure-lie`. Followers receive the leader's entries, but their
# responses are lost. The leader commits nothing, and eventually steps down. Its successor has the
# pending writes and commits them, so the old leader must not report them as failed.
# Expected verdict: pass; with `--plant definite-failure-lie` fail (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: leader, timeout: 3s }
workload:
  kind: register
  keys: 20
  mix: { read: 1, write: 1 }
duration: 7s
faults:
  - { at: 1s, for: 1200ms, all_of: [messages: { type: append_reply, to: leader, drop: 100% }] }
  - { at: 4s, for: 1200ms, all_of: [messages: { type: append_reply, to: leader, drop: 100% }] }
expect:
  recovers_within: 10s
