# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `fixed-election-timeout`. Both nodes become candidates at the same
# instant. The links are slow, so each votes for itself before it hears from the other. With equal
# timeouts, the split vote repeats forever. Random timeouts soon resolve it. Expected verdict: pass;
# with `--plant fixed-election-timeout` fail (availability).
system: { kind: raft, nodes: 2, first_election_timeout: 2s, election_timeout: 800ms }
clients: { count: 6, rate: 100/s, routing: any }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 13s
faults:
  - { at: 0s, for: 12s, all_of: [packets: { delay: 100ms }] }
expect:
  allow_warnings: [no-write-before-faults]
  gap_max: 9s
  recovers_within: 10s
