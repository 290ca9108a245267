# yaml-language-server: $schema=../../docs/schema/workload.json
# A random search with full, failing and slow disks, for any system with a system file. Name your
# system, and run many seeds:
#
#   faultline campaign workloads/systems/swarm-disks.yaml \
#     --set system.file=$PWD/system.yaml --seeds 1..100
#
# Expected verdict: pass. A node may exit when its disk fails, but it must restart.
system: { file: etcd/system.yaml, nodes: 3 }
clients:
  count: { draw: 4..10 }
  rate: { draw: 50/s..300/s }
  routing: { draw: [pinned, pinned, leader, any] }
  timeout: { draw: 500ms..2000ms }
workload:
  kind: register
  keys: { draw: 10..100 }
  mix: { read: 1, write: 1 }
duration: 25s
swarm: true
faults:
  # A disk fails for seconds. Then its node restarts, and reads the data that it wrote meanwhile.
  - every: 10s
    sequence:
      - for: { draw: 500ms..3000ms }
        one_of:
          - disk: { node: n1, on: write, error: ENOSPC }
          - disk: { node: n1, on: write, error: ENOSPC, share: 20% }
          - disk: { node: n1, on: fsync, error: EIO, share: 20% }
      - { wait: 1s }
      - { for: 200ms, all_of: [kill: { node: n1 }] }
  # A deposed leader rejoins, and overwrites the tail of its log on a slow disk.
  - every: 12s
    sequence:
      - for: 6s
        next: 1ms
        one_of:
          - disk: { node: leader, on: fsync, delay: 300ms }
          - disk: { node: leader, on: write, delay: 100ms }
          - disk: { node: leader, on: fsync, stall: true }
      - { for: { draw: 2s..5s }, all_of: [partition: { isolate: leader }] }
  # Other nodes become leader, which exposes their state.
  - every: 8s
    for: { draw: 500ms..3000ms }
    one_of: [kill: { node: leader }, terminate: { node: leader }]
expect:
  faults: 0
  recovers_within: 60s
  progress: 60s
