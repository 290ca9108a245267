# yaml-language-server: $schema=../docs/schema/workload.json
# Membership changes and leadership transfers, while the leader is isolated. Five of six nodes are
# members at first. Voters are demoted and promoted, and the sixth node replaces one in a joint
# change or joins them. A new leader must finish a half-done change. Stresses joint consensus:
# decisions that need two majorities, and leaders that do not count themselves. With only four
# voters, a change could still commit while one of them is isolated. Expected verdict: pass.
system: { kind: raft, nodes: 6, members: 5, snapshot_entries: 400 }
clients: { count: 10, rate: 300/s, routing: leader, timeout: 500ms }
workload:
  kind: register
  keys: 8
  mix: { read: 4, write: 4, cas: 1 }
duration: 20s
faults:
  - every: 5s
    for: 1500ms
    one_of:
      - members: { demote: leader }
      - members: { demote: follower }
      - members: { promote: n6 }
      - members: { replace: leader, by: n6 }
      - members: { replace: follower, by: n6 }
      - transfer: { to: follower }
  - every: 4s
    for: 800ms
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: in }
expect:
  recovers_within: 10s
