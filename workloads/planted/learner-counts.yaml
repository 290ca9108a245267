# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `learner-counts`. n4 was once a voter and is now a learner. n1 leads. n2
# and n3 receive its heartbeats, but none of its entries, so only n4 replicates them. Then n1 is
# killed, and its successor lacks them. Expected verdict: pass; with `--plant learner-counts` fail
# (commit-quorum, and usually linearizable).
system: { kind: raft, nodes: 4, members: 3 }
clients: { count: 8, rate: 200/s, routing: leader, timeout: 400ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 8s
faults:
  - { at: 500ms, for: 200ms, all_of: [members: { promote: n4 }] }
  - { at: 3s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 4s
    sequence:
      - { for: 1s, next: 900ms, all_of: [messages: { type: append_entries, from: n1, to: [n2, n3], drop: 100% }] }
      - { for: 1500ms, all_of: [kill: { node: n1 }] }
expect:
  recovers_within: 10s
