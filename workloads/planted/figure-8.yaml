# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `figure-8`. n1 leads. n3 receives its heartbeats, but none of its entries.
# n2 receives all entries, but its last responses are lost, so the last entries are not committed.
# Then n1 is killed. Only n2 can be elected, and it sends n3 the missing entries, which are of an
# earlier term. n2 may commit them only together with a later entry of its own term. A leader that
# only counts replicas commits them too early. Expected verdict: pass; with `--plant figure-8` fail
# (commit-quorum).
system: { kind: raft, nodes: 3, election_timeout: 500ms }
clients: { count: 10, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 2 }
duration: 7s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2s
    sequence:
      - { for: 3s, next: 100ms, all_of: [messages: { type: append_entries, from: n1, to: n3, drop: 100% }] }
      - { on: { behind: { node: n3, entries: 30 } }, for: 1s, next: 300ms, all_of: [messages: { type: append_reply, from: n2, to: n1, drop: 100% }] }
      - { for: 2500ms, all_of: [kill: { node: n1 }] }
expect:
  recovers_within: 10s
