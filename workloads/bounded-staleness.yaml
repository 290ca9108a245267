# yaml-language-server: $schema=../docs/schema/workload.json
# Reads may be at most 500 ms stale, and followers are partitioned for longer. They ask the leader
# before responding, so they reject the reads. Expected verdict: pass; fail with
# `--plant follower-read-on-timeout`, unless `--set expect.staleness.time=5s` permits such reads.
system: { kind: raft, nodes: 3, election_timeout: 1s }
clients: { count: 12, rate: 300/s, routing: near, follower_reads: true, timeout: 3s }
workload: { kind: register, keys: 3, mix: { read: 1, write: 1 } }
duration: 12s
faults:
  - { every: 6s, for: 4s, all_of: [partition: { isolate: follower }] }
expect:
  staleness: { time: 500ms }
  recovers_within: 10s
