# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Acknowledged writes survive a crash of all nodes.
faults:
  - { after: recovery, for: 1s, kill: all }
