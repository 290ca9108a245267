# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `prev-log-unchecked`. n1 leads and is isolated, and its pinned clients
# keep writing. Its successor writes a little, and transfers leadership. After the heal, the new
# leader assumes that n1 has all earlier entries. n1 has conflicting ones, and must reject the
# append. Expected verdict: pass; with `--plant prev-log-unchecked` fail (log-matching and
# state-machine-safety).
system: { kind: raft, nodes: 3, election_timeout: 700ms }
clients: { count: 12, rate: 300/s, routing: pinned, timeout: 100ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 2 }
duration: 9s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2s
    sequence:
      - for: 5s
        next: 100ms
        all_of:
          - partition: { isolate: n1 }
          - messages: { type: pre_vote, from: n2, drop: 100% } # so that n3 is elected first
      - { on: { leader: elected }, for: 100ms, all_of: [transfer: { to: n2 }] }
expect:
  faults: 0 # n3 may be elected before n2 asks for votes.
  recovers_within: 10s
