# yaml-language-server: $schema=../docs/schema/workload.json
# A split vote among four nodes. Their first election timeouts expire at the same instant, on links
# so slow that each votes for itself before it hears from the others. Expected verdict: pass if a
# split vote occurred, otherwise unknown (exit code 3), because the run did not test one.
system: { kind: raft, nodes: 4, first_election_timeout: 1s }
clients: { count: 4, rate: 100/s, routing: leader }
workload:
  kind: register
  keys: 4
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - { at: 0s, for: 3s, all_of: [packets: { delay: 50ms }] }
expect:
  recovers_within: 10s
  split_votes: 1
  allow_warnings: [no-write-before-faults] # the fault is there for the first election
