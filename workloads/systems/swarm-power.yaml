# yaml-language-server: $schema=../../docs/schema/workload.json
# A random search for acknowledged writes lost in a power failure, for any system with a system
# file. Each seed chooses which nodes lose power, when, and what else fails at that time. Name your
# system, and run many seeds:
#
#   faultline campaign workloads/systems/swarm-power.yaml \
#     --set system.file=$PWD/system.yaml --seeds 1..100
#
# Expected verdict: pass, if the system syncs before it acknowledges.
system: { file: etcd/system.yaml, nodes: 3, writeback: 30s }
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
budget: unlimited
faults:
  - at: { draw: 3s..10s }
    for: { draw: 200ms..1000ms }
    all_of: [power_loss: { node: all }]
  - every: 8s
    for: { draw: 200ms..3000ms }
    one_of:
      - power_loss: { node: leader }
      - power_loss: { node: majority }
      - power_loss: { node: any }
  # A previously isolated node loses power while it overwrites its unreplicated writes.
  - every: 9s
    sequence:
      - { for: { draw: 1s..4s }, all_of: [partition: { isolate: leader }] }
      - { for: { draw: 100ms..1000ms }, one_of: [power_loss: { node: any }, power_loss: { node: all }] }
  - on: { leader: elected }
    times: 3
    for: { draw: 100ms..1000ms }
    one_of: [power_loss: { node: leader }, kill: { node: leader }]
  # Slow disks widen the window between a write and its sync.
  - at: 0s
    for: 24s
    one_of:
      - disk: { node: any, on: fsync, delay: 50ms }
      - disk: { node: all, on: fsync, delay: 20ms }
expect:
  faults: 0
  recovers_within: 60s
  progress: 60s
