# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Votes and logs stay consistent if each new leader fails at once.
min_nodes: 3
faults:
  - { after: recovery, for: 4s, partition: { isolate: leader, follow: true } }
  # The same on a slow network, and then with restarts.
  - after: recovery
    sequence:
      - { inject: [packets: { delay: 50ms, jitter: 100ms, duplicate: 10% }] }
      - { for: 4s, partition: { isolate: leader, follow: true } }
      - { for: 4s, restart: { node: majority, every: 1s } }
  # On slow links, candidates cannot hear of each other in time, and split the vote.
  - after: recovery
    sequence:
      - { inject: [packets: { delay: 50ms }] }
      - { inject: [kill: leader] }
      - { on: { served: { writes: 20 } } }
