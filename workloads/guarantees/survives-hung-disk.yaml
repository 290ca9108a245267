# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Writes go on if only the leader's disk hangs.
min_nodes: 3
faults:
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [disk: { node: $old, on: write, stall: true }] }
      # A leader may commit some writes on the disks of its followers, before its queue is full.
      - { wait: 3s }
      - { on: { served: { writes: 20 } } }
