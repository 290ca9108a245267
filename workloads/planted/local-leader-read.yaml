# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `local-leader-read`. The leader is isolated from its peers, but not from
# its clients. Its pinned clients keep reading, while the others write through its successor. There
# are many clients, because each blocks on its first write. A leader that serves reads without
# asking a majority returns stale values. Expected verdict: pass; with `--plant local-leader-read`
# fail (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 30, rate: 600/s, routing: pinned }
workload:
  kind: register
  keys: 3
  mix: { read: 4, write: 1 }
duration: 5s
faults:
  - { at: 1s, for: 2s, all_of: [partition: { isolate: leader }] }
expect:
  recovers_within: 10s
