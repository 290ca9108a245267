# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Replicas that were cut off or down catch up, and can then take over.
min_nodes: 3
failover: 1500ms
faults:
  # Replicas that were down must stand in for the leader.
  - after: recovery
    sequence:
      - { inject: [kill: minority] }
      - { on: { served: { writes: 20 } } }
      - { heal: all }
      - { on: { ready: all } }
      - { name: { old: leader }, inject: [kill: $old] }
      - { on: { served: { writes: 20, without: $old } } }
  # Replicas that have fallen behind are needed at once.
  - after: recovery
    sequence:
      - { inject: [partition: { shape: minority }] }
      - { wait: 1s }
      - { on: { served: { writes: 20 } } }
      - { heal: all }
      - { name: { old: leader }, inject: [kill: $old] }
      - { on: { served: { writes: 20, without: $old } } }
  # The isolated replica must serve no stale reads. No election or restart follows, which could
  # repair it before the end of the guarantee needs it.
  - after: recovery
    sequence:
      - { name: { replica: follower }, for: 1s, kill: $replica }
      - { on: { ready: $replica } }
      - { for: 3s, partition: { isolate: $replica } }
      # A backoff that doubles, such as TCP's, may last as long again.
      - { wait: 4s }
