# yaml-language-server: $schema=../../../docs/schema/workload.json
# The staleness of serializable reads is unbounded: a node that is isolated for 5 s serves its old
# state. Expected verdict: fail (bounded-staleness); pass with `--set expect.staleness.time=8s`.
system: { file: system.yaml, nodes: 3, with: { serializable: true } }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 1s }
workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }
duration: 12s
faults:
  - { at: 2s, for: 5s, all_of: [partition: { isolate: follower }] }
expect:
  staleness: { time: 2s }
