# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Acknowledged writes survive a power loss of all nodes.
faults:
  - { after: recovery, for: 1s, power_loss: all }
