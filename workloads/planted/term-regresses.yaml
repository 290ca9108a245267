# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `term-regresses`. n3 hears from neither a leader nor candidates, and sends
# pre-vote requests. Meanwhile leadership is transferred, so n3 learns the new term from the
# rejections. It neither votes nor follows a leader in that term. Then it is killed. A node that
# persists a term only together with a vote or a leader restarts in an earlier term.
# Expected verdict: pass; with `--plant term-regresses` fail (term-monotone).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 8s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2s
    sequence:
      - { for: 4s, next: 100ms, all_of: [messages: { type: [append_entries, heartbeat, request_vote], to: n3, drop: 100% }] }
      - { for: 1s, next: 2s, all_of: [transfer: { to: n2 }] }
      - { for: 500ms, all_of: [kill: { node: n3 }] }
expect:
  recovers_within: 10s
