# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `prevote-deadlock`. At first only n3 can become a candidate, and its vote
# requests are lost, so it reaches a high term with an empty log. Then n3 is isolated, and the other
# two elect a leader. Finally n2 is killed permanently, and n3 rejoins. n3 cannot be elected,
# because its log is too short. n1 has a lower term, and must learn the higher one from n3's
# pre-vote reply. If nodes ignore requests of lower terms, both retry forever.
# Expected verdict: pass; with `--plant prevote-deadlock` fail (recovery).
system: { kind: raft, nodes: 3, first_election_timeout: 2s }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 13s
faults:
  - at: 0s
    for: 5s
    all_of:
      - messages: { type: pre_vote_reply, to: n1, drop: 100% }
      - messages: { type: pre_vote_reply, to: n2, drop: 100% }
      - messages: { type: request_vote, from: n3, drop: 100% }
  - { at: 4500ms, for: 7s, all_of: [messages: { from: n3, drop: 100% }, messages: { to: n3, drop: 100% }] }
  - { at: 8500ms, for: ever, all_of: [kill: { node: n2 }] }
expect:
  recovers_within: 15s
