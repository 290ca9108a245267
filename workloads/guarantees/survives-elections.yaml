# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Votes and logs stay consistent if each new leader fails at once.
min_nodes: 3
failover: 1500ms
faults:
  # On slow links, candidates cannot hear of each other in time, and split the vote. This also
  # measures a failover.
  - after: recovery
    sequence:
      - { inject: [packets: { delay: 50ms }] }
      - { name: { old: leader }, inject: [kill: $old] }
      - { on: { served: { writes: 20, without: $old } } }
  # A new leader is cut off for two failovers, so that it notices. The others need not go on
  # meanwhile: a system may want its leader to choose a successor first.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { leader: elected }, name: { new: leader }, inject: [partition: { isolate: $new }] }
      - { heal: $old }
      - { wait: 3s }
  # A partition that follows the leader cuts each new one off before it has done anything.
  - after: recovery
    sequence:
      - { inject: [partition: { isolate: leader, follow: true }] }
      - { on: { leader: elected } }
      - { wait: 3s }
  # The same on a slow network, and then with restarts.
  - after: recovery
    sequence:
      - { inject: [packets: { delay: 50ms, jitter: 100ms, duplicate: 10% }] }
      - { for: 4s, partition: { isolate: leader, follow: true } }
      - { for: 4s, restart: { node: majority, every: 1s } }
