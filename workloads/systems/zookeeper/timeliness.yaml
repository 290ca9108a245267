# yaml-language-server: $schema=../../../docs/schema/workload.json
# ZooKeeper guarantees that a client's view is up to date within a time bound, or that the client
# detects an outage. An isolated follower responds for `syncLimit` ticks, 2 s here, and then closes
# its connections. Expected verdict: pass; fail with `--set expect.staleness.time=500ms`.
system: { file: system.yaml, nodes: 3, with: { before_reads: nothing } }
clients: { count: 12, rate: 240/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 2, mix: { read: 20, write: 1 } }   # a write blocks its client
duration: 12s
faults:
  - { at: 3s, for: 6s, all_of: [partition: { isolate: follower }] }
expect:
  staleness: { time: 3s }
