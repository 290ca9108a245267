# yaml-language-server: $schema=../docs/schema/workload.json
# Shows that clock drift breaks lease reads. The leader is isolated while its monotonic clock runs
# at a tenth of its speed, so its lease lasts ten times too long. The others elect a new leader and
# keep writing, and the old one serves stale reads. Expected verdict: fail (linearizable). With
# `--set system.reads=read-index` it passes, because the old leader cannot reach a majority.
system: { kind: raft, nodes: 3, reads: lease }
clients: { count: 24, rate: 480/s, routing: pinned }
workload:
  kind: register
  keys: 2
  mix: { read: 3, write: 1 }
duration: 14s
faults:
  - every: 4s
    for: 2s
    all_of:
      - clock: { node: leader, which: monotonic, rate: 0.1 }
      - partition: { isolate: leader }
expect:
  recovers_within: 10s
