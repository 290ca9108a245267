# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `double-vote`. All nodes become candidates of term 1 at the same instant,
# before they hear from each other over the slow links. A node that forgets its vote grants it to
# each of them, and several win. Expected verdict: pass; with `--plant double-vote` fail (vote-once
# and election-safety).
system: { kind: raft, nodes: 5, first_election_timeout: 2s }
clients: { count: 5, rate: 100/s, routing: any }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 5s
faults:
  - { at: 0s, for: 4s, all_of: [packets: { delay: 50ms }] }
expect:
  allow_warnings: [no-write-before-faults]
  recovers_within: 10s
