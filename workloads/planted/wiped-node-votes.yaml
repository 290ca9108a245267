# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `wiped-node-votes`. n3 votes for n1, is demoted to a learner, and is then
# killed. It must still remember its vote: the change may be rolled back, and other nodes may still
# count it as a voter. Expected verdict: pass; with `--plant wiped-node-votes` fail (vote-once).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 6s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - { at: 2s, for: 3s, all_of: [members: { demote: n3 }] }
  - { at: 3500ms, for: 300ms, all_of: [kill: { node: n3 }] }
expect:
  recovers_within: 10s
