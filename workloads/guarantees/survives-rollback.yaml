# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: After an upgrade of all nodes, each can return to the original version.
faults:
  # The next version must read the files that a hook has made the original one write.
  - after: recovery
    per_node: true
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { for: 100ms, upgrade: { node: any, to: next } }
  # A hook may rewrite the files in the format of the next version.
  - after: recovery
    sequence:
      - { for: 100ms, hook: { name: "*", node: all } }
      - { for: 1s, kill: any }
  - { after: recovery, per_node: true, for: 100ms, upgrade: { node: any, to: original } }
  - after: recovery
    per_node: true
    needs: [fails-over]
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { served: { writes: 20, without: $old } } }
