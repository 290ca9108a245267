# yaml-language-server: $schema=../docs/schema/workload.json
# The random search of swarm.yaml with storage and clock faults. It adds power loss, file
# corruption, slow, full or failing disks, and clock skew to network faults and kills.
# Expected verdict: pass.
system:
  kind: raft
  nodes: { draw: [3, 5] }
  election_timeout: { draw: 300ms..600ms }
  snapshot_entries: { draw: 20..2000 }
  # In half of the runs, small limits make rare code paths common.
  limits:
    draw:
      - null
      - segment: { draw: 1kB..20kB }
        snapshot_chunk: { draw: 100B..5000B }
        append_entries: { draw: 100B..5000B }
        in_flight: { draw: 1..8 }
# In half of the runs, clients retry within sessions.
clients:
  draw:
    # In half of the runs, clients read soon after another client's write.
    - count: { draw: 12..40 }
      rate: { draw: 200/s..800/s }
      routing: near
      follower_reads: true
      read_after_write: 95%
      timeout: { draw: 100ms..1000ms }
      retry_for: { draw: [null, 3s] }
    - count: { draw: 12..40 }
      rate: { draw: 200/s..500/s }
      routing: { draw: [pinned, pinned, leader, any] }
      read_after_write: { draw: [0%, 50%, 95%] }
      timeout: { draw: 100ms..2000ms }
      retry_for: { draw: [null, 3s] }
workload:
  draw:
    - { kind: register, keys: { draw: 10..100 }, mix: { read: 6, write: 3, cas: 1 } }
    - { kind: list-append, keys: { draw: 5..40 } }
    - { kind: bank, keys: { draw: 1..4 }, accounts: { draw: 2..8 }, balance: 20 }
duration: 8s
swarm: true
faults:
  - every: 2s
    for: { draw: 10ms..1000ms }
    one_of:
      - power_loss: { node: leader }
      - power_loss: { node: majority }
      - power_loss: { node: all }
      - power_loss: { node: all, torn: { of: last } }
      - power_loss: { node: majority, torn: { of: random } }
      - kill: { node: leader }
  # Power loss right after a vote or an election.
  - on: { message: { type: request_vote_reply, nth: { draw: 1..2 } } }
    times: 4
    for: { draw: 10ms..300ms }
    one_of:
      - power_loss: { node: any }
      - power_loss: { node: majority }
  - on: { leader: elected }
    times: 3
    for: { draw: 10ms..500ms }
    one_of:
      - power_loss: { node: leader }
      - partition: { isolate: leader }
  # Only once: no system survives corruption of more than a minority.
  - at: { draw: 3s..6s }
    for: { draw: 10ms..1000ms }
    one_of:
      - damage: { node: follower, files: "*.wal", bitflip: 3 }
      - damage: { node: follower, files: "*.wal", truncate: 100B }
      - damage: { node: follower, files: "*.wal", zero_page: 1 }
      - damage: { node: leader, files: "*.wal", truncate: 10B }
      - damage: { node: follower, files: "*.snapshot", truncate: 10B }
  # Slow, full or failing disks.
  - every: 2500ms
    for: { draw: 100ms..1500ms }
    one_of:
      - disk: { node: leader, on: fsync, delay: { draw: 10ms..300ms } }
      - disk: { node: all, on: fsync, delay: { draw: 10ms..300ms } }
      - disk: { node: leader, on: fsync, stall: true }
      - disk: { node: follower, on: fsync, error: EIO, lose: true }
      - disk: { node: any, files: "**/*", on: write, error: ENOSPC }
      - disk: { node: any, on: write, short: true, share: 20% }
      - disk: { node: any, on: rename, error: EIO }
  # Clock skew.
  - every: 3s
    for: { draw: 500ms..2500ms }
    one_of:
      - clock: { node: leader, which: monotonic, rate: { draw: [0.1, 0.5, 3] } }
      - clock: { node: any, which: monotonic, jump: 1ms..1d }
      - clock: { node: follower, which: both, rate: 5 }
  - every: 2500ms
    for: { draw: 100ms..2000ms }
    one_of:
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: out }
      - partition: { shape: leader-with-follower }
      - pause: { node: leader }
      - restart: { node: majority }
expect:
  faults: 0
  recovers_within: 20s # Generous, because runs of a search share the machine.
  progress: { within: 10s }
