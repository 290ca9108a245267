# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Acknowledged writes survive a crash or a shutdown of all nodes.
faults:
  - { after: recovery, for: 1s, kill: all }
  # A crash may lose only the last write, which the clients may overwrite before they read it. So it
  # is repeated, also after a shutdown, which each deployment has.
  - after: recovery
    sequence:
      - { for: 300ms, kill: all }
      - { wait: 1m, until: { served: { writes: 20 } } }
      - { for: 300ms, terminate: all }
      - { wait: 1m, until: { served: { writes: 20 } } }
      - { for: 300ms, kill: all }
