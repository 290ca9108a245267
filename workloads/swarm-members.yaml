# yaml-language-server: $schema=../docs/schema/workload.json
# The random search of swarm.yaml with membership changes. Voters are demoted, replaced and added,
# and leadership is transferred. The seed chooses the partitions and kills that interrupt this. No
# node is paused, because pauses make leases unsafe. Expected verdict: pass.
system:
  kind: raft
  nodes: { draw: [4, 5] }
  members: 3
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
  reads: { draw: [read-index, lease] }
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
  kind: register
  keys: { draw: 10..100 }
  mix: { read: 6, write: 3, cas: 1 }
duration: 10s
swarm: true
faults:
  # Links fail just before the change.
  - every: 3300ms
    sequence:
      - for: { draw: 300ms..2500ms }
        next: { draw: 1ms..300ms }
        one_of:
          - { weight: 3, partition: { shape: leader-with-follower } }
          - partition: { isolate: leader }
          - partition: { shape: halves }
          - messages: { type: append_entries, from: leader, drop: 50% }
          - messages: { type: append_reply, to: leader, delay: 100ms }
      - for: { draw: 100ms..500ms }
        one_of:
          - members: { demote: leader }
          - members: { demote: follower }
          - members: { promote: n4 }
          - members: { replace: leader, by: n4 }
          - members: { replace: follower, by: n4 }
          - transfer: { to: follower }
  # Membership changes on their own schedule.
  - every: 2500ms
    for: { draw: 100ms..1000ms }
    one_of:
      - members: { promote: n4 }
      - members: { replace: follower, by: n4 }
      - transfer: { to: follower }
  # A learner is partitioned during its promotion.
  - every: 3300ms
    sequence:
      - for: { draw: 100ms..1500ms }
        next: { draw: 1ms..300ms }
        one_of:
          - partition: { isolate: n4 }
          - partition: { isolate: n4, direction: in }
          - partition: { isolate: n4, direction: out }
      - for: { draw: 100ms..500ms }
        all_of: [members: { promote: n4 }]
  - every: 2500ms
    for: { draw: 10ms..1500ms }
    one_of:
      - kill: { node: leader }
      - kill: { node: any }
      - terminate: { node: leader }
      - terminate: { node: any }
      - restart: { node: majority }
      - partition: { isolate: leader }
      - partition: { shape: leader-with-follower }
  # New leaders, transfers and snapshots are interrupted.
  - on: { leader: elected }
    times: 3
    for: { draw: 10ms..500ms }
    one_of:
      - partition: { isolate: leader }
      - kill: { node: leader }
  - on: { message: { type: [install_snapshot, timeout_now] } }
    times: 4
    for: { draw: 10ms..500ms }
    one_of:
      - kill: { node: any }
      - partition: { isolate: leader }
  # Duplicates arrive up to several snapshots late.
  - at: 0s
    for: 9s
    all_of:
      - messages:
          type: [append_entries, install_snapshot]
          duplicate: 50%
          behind: { draw: 10ms..2000ms }
expect:
  faults: 0
  recovers_within: 20s # Generous, because runs of a search share the machine.
  progress: { within: 10s }
