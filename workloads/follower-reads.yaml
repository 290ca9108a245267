# yaml-language-server: $schema=../docs/schema/workload.json
# Follower reads, while leaders and followers are isolated and paused. Each client reads at its own
# node. A follower gets the read index from the leader, and must not respond before it has applied
# that index. Only the few clients pinned to the leader can write. Expected verdict: pass, with
# thousands of reads served by followers.
system: { kind: raft, nodes: 3 }
clients: { count: 12, rate: 400/s, routing: pinned, follower_reads: true }
workload:
  kind: register
  keys: 4
  mix: { read: 3, write: 2 }
duration: 16s
faults:
  - every: 4s
    for: 1500ms
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: follower }
      - partition: { isolate: leader, direction: in }
      - pause: { node: leader }
      - pause: { node: follower }
      - packets: { delay: 40ms, jitter: 60ms, to: follower }
expect:
  follower_reads: 500
  recovers_within: 10s
