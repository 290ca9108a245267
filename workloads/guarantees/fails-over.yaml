# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: The majority goes on if the leader is cut off, dead or paused.
min_nodes: 3
faults:
  # The isolated node must serve no stale reads.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { served: { writes: 20, without: $old } } }
  # A node that can send but not receive must block nobody.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old, direction: in }] }
      - { on: { served: { writes: 20, without: $old } } }
  # The others must have every acknowledged write.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [kill: $old] }
      - { on: { served: { writes: 20, without: $old } } }
  # A node that resumes must not act on what it knew before.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [pause: $old] }
      - { on: { served: { writes: 20, without: $old } } }
