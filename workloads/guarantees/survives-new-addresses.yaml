# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Nodes find each other again if they return with new addresses.
faults:
  - { after: recovery, for: 2s, kill: { node: any, address: new } }
  # A node that the others cannot reach harms nobody until it is needed.
  - after: recovery
    needs: [fails-over]
    sequence:
      - { inject: [kill: { node: first minority, address: new }] }
      - { on: { served: { writes: 20 } } }
  - after: recovery
    needs: [fails-over]
    sequence:
      - { inject: [pause: last minority] }
      - { on: { served: { writes: 20 } } }
  # No node then has an address that another one knows.
  - { after: recovery, for: 1s, kill: { node: all, address: new } }
  # The leader must find a follower whose old address it has used. No election follows, which could
  # repair that before the end of the guarantee needs the follower.
  - after: recovery
    needs: [fails-over]
    sequence:
      - { for: 2s, kill: { node: follower, address: new } }
      # Java keeps an address for 30 s by default.
      - { wait: 35s }
