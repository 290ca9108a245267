# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Acknowledged writes survive a power loss of all nodes.
faults:
  # A server that syncs on a timer loses nothing just after a sync. So the power fails three times,
  # at other points of its cycle.
  - { after: recovery, for: 1s, power_loss: all }
  - { after: recovery, for: 300ms, power_loss: all }
  - { after: recovery, for: 300ms, power_loss: all }
