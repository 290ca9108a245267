# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Nodes can be upgraded one by one, and mixed versions work together.
faults:
  - { after: recovery, per_node: true, for: 100ms, upgrade: { node: any, to: next } }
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
