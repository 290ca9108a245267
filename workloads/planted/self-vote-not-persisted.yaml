# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `self-vote-not-persisted`. n1 and n2 become candidates of term 1 at the
# same instant, before they hear from each other. They remain candidates, because n3's votes are
# lost. Then n1 is killed and restarts, and n2 requests its vote again. A candidate that did not
# persist its own vote grants it to n2. Expected verdict: pass; with
# `--plant self-vote-not-persisted` fail (vote-once).
system: { kind: raft, nodes: 3, first_election_timeout: 3s, election_timeout: 8s }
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
      - messages: { type: request_vote_reply, from: n3, drop: 100% }
      - messages: { type: pre_vote, from: n1, to: n2, drop: 100% }
      - messages: { type: pre_vote, from: n2, to: n1, drop: 100% }
      - messages: { type: request_vote, delay: 500ms }
  - { at: 5s, for: 200ms, all_of: [kill: { node: n1 }] }
expect:
  allow_warnings: [no-write-before-faults]
  recovers_within: 40s
