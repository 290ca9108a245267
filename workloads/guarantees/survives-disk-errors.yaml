# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: A node whose disk fails loses no write, and returns.
min_nodes: 3
faults:
  # The node may exit. It is then started again.
  - after: recovery
    sequence:
      - { inject: [disk: { node: leader, on: write, error: ENOSPC }] }
      - { wait: 1s }
