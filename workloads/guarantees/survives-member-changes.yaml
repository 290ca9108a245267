# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Writes go on while members join and leave, the leader too.
min_nodes: 3
faults:
  # One spare joins while a follower is cut off, and one while the leader dies.
  - after: recovery
    sequence:
      - { for: 2s, next: 0s, partition: { isolate: follower } }
      - { inject: [members: { add: any spare }] }
  - after: recovery
    sequence:
      - { name: { old: leader }, for: 100ms, next: 10ms, members: { add: any spare } }
      - { for: 1s, kill: $old }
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
  # Each remaining member must have the data, and the nodes that have left must not count.
  - after: recovery
    sequence:
      - { inject: [pause: first minority] }
      - { on: { served: { writes: 20 } } }
  - after: recovery
    sequence:
      - { inject: [pause: last minority] }
      - { on: { served: { writes: 20 } } }
