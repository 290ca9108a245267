# yaml-language-server: $schema=../docs/schema/workload.json
# Clients append to logs and poll them from their last offsets, while leaders are isolated, killed
# and paused. No consumer may skip an entry, get one twice or out of order, or reach the end of a
# log before an acknowledged entry. Expected verdict: pass; with `--plant local-leader-read` usually
# fail (stream: stale polls).
system: { kind: raft, nodes: 3 }
clients: { count: 15, rate: 400/s, routing: pinned }
workload:
  kind: stream
  keys: 3
  mix: { send: 1, poll: 1 }
duration: 15s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
  - { at: 6s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 10s, for: 1s, all_of: [pause: { node: leader }] }
expect:
  recovers_within: 10s
