# yaml-language-server: $schema=../../../docs/schema/workload.json
# Random nodes, usually the leader, are isolated, killed and paused, with clients pinned to their
# nodes. Run it with many seeds: `faultline run storm.yaml --repeat 10`. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 12, rate: 600/s, routing: pinned, read_after_write: 95%, timeout: 1s }
workload: { kind: register, keys: 100, mix: { read: 2, write: 1 } }
duration: 18s
faults:
  - every: 6s
    for: 3s
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: in }
      - partition: { shape: halves }
      - kill: { node: leader }
      - kill: { node: any }
      - pause: { node: leader }
checks: [linearizable, election-safety, state-digests]
