# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `lease-drift`. Leaders serve reads under a lease. The leader is isolated
# from its peers, but not from its clients, for longer than a lease. Its pinned clients keep
# reading, while the others write through its successor. A lease timed from the responses, by a slow
# clock, has not expired by then. No process is paused, because that breaks every lease
# (lease-reads.yaml). Expected verdict: pass; with `--plant lease-drift` fail (linearizable).
system: { kind: raft, nodes: 3, reads: lease, election_timeout: 1s }
clients: { count: 9, rate: 300/s, routing: pinned, timeout: 500ms }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 8s
faults:
  - { at: 2s, for: 4s, all_of: [partition: { isolate: leader }] }
expect:
  recovers_within: 10s
