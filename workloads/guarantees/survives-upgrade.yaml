# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Nodes can be upgraded one by one, and mixed versions work together.
faults:
  # The first upgraded node takes over, because the other follower lacks its last writes. Then a
  # node of the original version must go on with what the new one has written.
  - after: recovery
    needs: [fails-over, replicas-catch-up]
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { name: { new: follower }, for: 100ms, upgrade: { node: $new, to: next } }
      - { on: { ready: $new } }
      - { name: { old: leader, behind: follower }, inject: [partition: { isolate: $behind }] }
      # The upgraded node may still have to catch up.
      - { wait: 2m, until: { served: { writes: 20 } } }
      - { inject: [partition: { isolate: $old }] }
      - { heal: $behind }
      - { on: { served: { writes: 20, without: $old } } }
      - { heal: $old }
      - { wait: 10s, until: { served: { writes: 20 } } }
      - { inject: [partition: { isolate: $new }] }
      - { on: { served: { writes: 20, without: $new } } }
  # The next version must read the files that a hook has made the original one write.
  - after: recovery
    per_node: true
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { for: 100ms, upgrade: { node: any, to: next } }
  # Until the last upgrade, these faults meet both versions.
  - after: recovery
    per_node: true
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { for: 1s, kill: any }
  - after: recovery
    per_node: true
    needs: [fails-over]
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { served: { writes: 20, without: $old } } }
