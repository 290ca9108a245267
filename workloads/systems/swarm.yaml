# yaml-language-server: $schema=../../docs/schema/workload.json
# A random search for unknown bugs, for any system with a system file. Each seed chooses the
# clients, and a subset of the faults below with their durations. Name your system, and run many
# seeds:
#
#   faultline campaign workloads/systems/swarm.yaml \
#     --set system.file=$PWD/system.yaml --seeds 1..100
#
# Expected verdict: pass.
system: { file: etcd/system.yaml, nodes: 3 }
clients:
  count: { draw: 6..15 }
  rate: { draw: 100/s..600/s }
  routing: { draw: [pinned, pinned, leader, any] }
  # Reads soon after another client's write detect the most anomalies; others see lasting ones.
  read_after_write: { draw: [50%, 95%, 95%] }
  timeout: { draw: 300ms..2000ms }
workload:
  kind: register
  keys: { draw: 10..100 }
  mix: { read: 2, write: 1 }
duration: 25s
swarm: true
# In most runs, a majority stays available.
budget: { draw: [minority, minority, unlimited] }
faults:
  # A node misses writes. Just as it rejoins, a fault hits the leader, so the node may have to lead.
  - every: 8s
    sequence:
      - for: { draw: 1s..2s }
        one_of:
          - kill: { node: follower }
          - pause: { node: follower }
          - partition: { isolate: follower }
      - for: { draw: 1s..2s }
        one_of:
          - kill: { node: leader }
          - pause: { node: leader }
          - partition: { isolate: leader }
  # Partitions. Some are too short for a leader to notice, others long enough for an election.
  - every: 7s
    for: { draw: [{ draw: 100ms..1000ms }, { draw: 2s..4s }] }
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: out }
      - partition: { isolate: leader, direction: in }
      - partition: { isolate: any, mode: hold }
      - partition: { shape: halves }
      - partition: { isolate: follower, flapping: { up: 300ms, down: 500ms } }
  # Some systems take ten seconds to elect a new leader. The old one must not serve reads then.
  - at: { draw: 1s..8s }
    for: { draw: 10s..15s }
    one_of:
      - partition: { isolate: leader }
      - pause: { node: leader }
  # Process faults.
  - every: 7s
    for: { draw: 100ms..3000ms }
    one_of:
      - kill: { node: leader }
      - kill: { node: any }
      - kill: { node: all }
      - restart: { node: majority }
      - terminate: { node: leader }
      - pause: { node: leader }
      - pause: { node: minority }
  # A fault hits the next leader as soon as it is elected.
  - on: { leader: elected }
    times: 2
    for: { draw: 100ms..2000ms }
    one_of:
      - kill: { node: leader }
      - partition: { isolate: leader }
      - pause: { node: leader }
  # Slow and lossy links.
  - at: 0s
    for: 24s
    one_of:
      - packets: { delay: 5ms, jitter: 20ms }
      - packets: { loss: 3% }
expect:
  faults: 0
  recovers_within: 40s
  progress: 40s
