# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `change-under-partition`. n4 was once a voter and is now a learner. n1
# leads, and n1 and n4 are partitioned from n2 and n3. Then an operator replaces n2 by n4. n1 and n4
# are two of the three new voters, but only one of the old ones, so the change must wait for the
# heal. If only the new voters count, both sides make progress. Expected verdict: pass; with
# `--plant change-under-partition` fail (commit-quorum, and usually linearizable).
system: { kind: raft, nodes: 4, members: 3, election_timeout: 1s }
clients: { count: 12, rate: 200/s, routing: pinned, timeout: 500ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 13s
faults:
  - { at: 500ms, for: 200ms, all_of: [members: { promote: n4 }] }
  - { at: 4s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - { at: 6s, for: 3s, all_of: [partition: { grudge: { n1: [n2, n3], n2: [n1, n4], n3: [n1, n4], n4: [n2, n3] } }] }
  - { at: 6100ms, for: 1s, all_of: [members: { replace: n2, by: n4 }] }
expect:
  recovers_within: 20s
