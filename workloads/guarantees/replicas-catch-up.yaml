# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Replicas that were cut off or down catch up, and can then take over.
min_nodes: 3
faults:
  # The isolated replica must serve no stale reads.
  - { after: recovery, for: 3s, partition: { isolate: follower } }
  # Replicas that were down must stand in for the leader.
  - after: recovery
    sequence:
      - { inject: [kill: minority] }
      - { on: { served: { writes: 20 } } }
      - { heal: all }
      - { on: { ready: all } }
      - { inject: [kill: leader] }
      - { on: { served: { writes: 20 } } }
  # Replicas that have fallen behind are needed at once.
  - after: recovery
    sequence:
      - { inject: [partition: { shape: minority }] }
      - { wait: 1s }
      - { on: { served: { writes: 20 } } }
      - { heal: all }
      - { inject: [kill: leader] }
      - { on: { served: { writes: 20 } } }
