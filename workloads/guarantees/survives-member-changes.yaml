# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Writes go on while members join and leave, the leader too.
min_nodes: 3
faults:
  # One spare joins from the log, while a follower is cut off.
  - after: recovery
    sequence:
      - { for: 2s, next: 0s, partition: { isolate: follower } }
      - { inject: [members: { add: any spare }] }
  # The other joins from a snapshot, while the leader dies.
  - after: recovery
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { name: { old: leader }, for: 100ms, next: 10ms, members: { add: any spare } }
      - { for: 1s, kill: $old }
  # Two nodes were a majority of the first members, and are none now. With only one spare, the
  # other two are none either, so no write is required.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { shape: leader-with-follower }] }
      - { wait: 30s, until: { served: { writes: 20, without: $old } } }
  # The new members must have all data, which shows only if they lead. So the first members fall
  # behind, and cannot win the next election.
  - after: recovery
    per_node: true
    sequence:
      - { inject: [partition: { grudge: { first minority: all }, direction: both }] }
      - { on: { served: { writes: 20 } } }
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { heal: first minority }
      - { on: { served: { writes: 20, without: $old } } }
  # The leader leaves. It keeps running, and must serve its clients nothing stale.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [members: { remove: $old }] }
      - { on: { served: { writes: 20, without: $old } } }
      - { wait: 2s }
  # The leader is cut off just as it removes another node.
  - after: recovery
    sequence:
      - { name: { old: leader, other: follower }, for: 1s, next: 10ms, members: { remove: $other } }
      - { for: 2s, partition: { isolate: $old } }
