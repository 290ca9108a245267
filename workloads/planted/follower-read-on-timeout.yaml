# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `follower-read-on-timeout`. Followers serve reads after asking the leader
# for its commit index. An isolated follower gets no reply, so it must reject the read. Its own
# state is stale, because the other nodes keep writing. Expected verdict: pass; with
# `--plant follower-read-on-timeout` fail (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 9, rate: 300/s, routing: pinned, follower_reads: true, timeout: 2s }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 6s
faults:
  - { at: 1s, for: 1500ms, all_of: [partition: { isolate: follower }] }
  - { at: 3500ms, for: 1500ms, all_of: [partition: { isolate: follower }] }
expect:
  recovers_within: 10s
