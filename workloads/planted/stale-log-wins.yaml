# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `stale-log-wins`. n1 leads. n3 receives its heartbeats, but none of its
# entries. When n3 lacks twenty committed entries, n1 is killed. n2 has all entries, but its vote
# requests are lost, so only n3 can be elected. It needs the vote of n2, which must refuse because
# n3's log is too short. If n3 wins, its log later overwrites that of n1. Expected verdict: pass;
# with `--plant stale-log-wins` fail (linearizable).
system: { kind: raft, nodes: 3, election_timeout: 1s }
clients: { count: 9, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 20
  mix: { read: 1, write: 1 }
duration: 11s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2s
    sequence:
      - for: 7s
        next: 100ms
        all_of:
          - messages: { type: append_entries, from: n1, to: n3, drop: 100% }
          - messages: { type: [pre_vote, request_vote], from: n2, drop: 100% }
      - { on: { behind: { node: n3, entries: 20 } }, for: 4s, all_of: [kill: { node: n1 }] }
expect:
  recovers_within: 20s
