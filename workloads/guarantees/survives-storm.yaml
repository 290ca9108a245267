# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: No write is lost and no replica stuck if faults overlap.
min_nodes: 3
failover: 750ms
faults:
  # This measures a failover. The old leader then misses enough writes to need a snapshot.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { served: { writes: 20, without: $old } } }
      - { wait: 10s, until: { served: { writes: 100 } } }

  # Leaders are deposed again and again, and return just as their successor takes over.
  - after: recovery
    every: 2s
    during: 0s..2m
    for: 1500ms
    until: { leader: elected }
    one_of:
      - { weight: 2, partition: { isolate: leader } }
      - partition: { isolate: leader, direction: out }
      - partition: { isolate: leader, direction: in }
      - partition: { isolate: leader, mode: hold }
      - partition: { shape: minority }
      - pause: leader
  # Followers fall behind, and return at any moment.
  - after: recovery
    every: 2500ms
    during: 0s..2m
    for: 1200ms
    one_of:
      - partition: { isolate: follower }
      - partition: { isolate: follower, mode: hold }
      - partition: { isolate: follower, direction: out, mode: hold }
      - pause: follower
  # Slow links and disks keep messages and writes in flight while the other faults come.
  - after: recovery
    every: 10s
    during: 0s..2m
    for: 5s
    one_of:
      - packets: { delay: 20ms }
      - packets: { delay: 20ms, jitter: 150ms }
      - packets: { to: follower, delay: 400ms }
      - packets: { from: follower, delay: 400ms }
  - after: recovery
    every: 6s
    during: 0s..2m
    needs: [survives-slow-disk]
    for: 3s
    one_of:
      - disk: { node: any, on: fsync, delay: 200ms }
      - { weight: 2, disk: { node: all, on: fsync, delay: 50ms, share: 30% } }

  # The other rules end earlier, because a restart can repair what the last faults have broken.
  - after: recovery
    every: 3s
    during: 0s..100s
    for: 700ms
    one_of: [{ weight: 2, kill: leader }, { weight: 2, kill: follower }, restart: majority]
  - after: recovery
    every: 7s
    during: 0s..100s
    needs: [survives-power-loss]
    for: 200ms
    one_of:
      - power_loss: all
      - power_loss: majority
      - power_loss: { node: all, torn: { of: pages } }
  - after: recovery
    every: 8s
    during: 0s..100s
    needs: [survives-disk-errors]
    for: 700ms
    one_of:
      - disk: { node: any, on: fsync, error: EIO }
      - disk: { node: any, on: write, error: ENOSPC }
  # A write that is acknowledged although no disk could sync it does not survive a power loss.
  - after: recovery
    every: 8s
    during: 0s..100s
    needs: [survives-disk-errors, survives-power-loss]
    sequence:
      - { for: 400ms, next: 0s, disk: { node: all, on: fsync, error: EIO } }
      - { wait: 300ms, until: { served: { writes: 3 } } }
      - { for: 500ms, power_loss: all }
  # Members change as the leader loses its followers, so the old and the new voters may disagree.
  - after: recovery
    every: 6s
    during: 0s..100s
    needs: [survives-member-changes]
    sequence:
      - name: { old: leader, one: follower, other: follower }
        for: 1s
        next: 0s
        partition: { grudge: { $one: $old, $other: $old }, direction: both }
      - for: 1s
        one_of:
          - { weight: 2, members: { replace: $one, by: any spare } }
          - members: { replace: $old, by: any spare }
          - members: { promote: any spare }
