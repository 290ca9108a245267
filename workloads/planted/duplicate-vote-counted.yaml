# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `duplicate-vote-counted`. Only n1 and n2 become candidates, both of term
# 1: the other nodes get no pre-vote replies, and n1 and n2 cannot reach each other. Vote requests
# are delayed until both have voted for themselves. n1 reaches only n3. n2 reaches n4 and n5 and
# wins, but its messages are delayed, so no other node knows yet. Every vote reply arrives twice. If
# n1 counts replies instead of voters, two from n3 and its own vote make three of five.
# Expected verdict: pass; with `--plant duplicate-vote-counted` fail (election-safety).
system: { kind: raft, nodes: 5, first_election_timeout: 4s, election_timeout: 5s }
clients: { count: 5, rate: 100/s, routing: any }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 9s
faults:
  - at: 0s
    for: 8s
    all_of:
      - messages: { type: pre_vote_reply, to: n3, drop: 100% }
      - messages: { type: pre_vote_reply, to: n4, drop: 100% }
      - messages: { type: pre_vote_reply, to: n5, drop: 100% }
      - messages: { type: pre_vote, from: n1, to: n2, drop: 100% }
      - messages: { type: pre_vote, from: n2, to: n1, drop: 100% }
      - messages: { type: request_vote, delay: 1500ms }
      - messages: { type: request_vote, from: n1, to: n2, drop: 100% }
      - messages: { type: request_vote, from: n2, to: n1, drop: 100% }
      - messages: { type: request_vote, from: n1, to: n4, drop: 100% }
      - messages: { type: request_vote, from: n1, to: n5, drop: 100% }
      - messages: { type: request_vote, from: n2, to: n3, drop: 100% }
      - messages: { type: [append_entries, heartbeat], delay: 2500ms }
      - messages: { type: request_vote_reply, duplicate: 100%, behind: 10ms }
expect:
  allow_warnings: [no-write-before-faults]
  recovers_within: 40s
