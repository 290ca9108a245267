# The storms of a search. Each has the rules of the guarantee `survives-storm` that need no other
# guarantee, those that need only its `guarantees`, and its own `rules`. Their times are for a
# system as quick as that guarantee assumes. They are played in this order.
#
# A correct system must survive every fault here. So none wipes a disk, skews a monotonic clock,
# corrupts a file or tears a write within a page.
- name: storm on unreliable links
  rules:
    - every: 4s
      for: 3s
      one_of:
        - { weight: 3, packets: { duplicate: 20%, reorder: 20%, reorder_by: 1s } }
        - packets: { loss: 5%, delay: 20ms, jitter: 20ms }
        - packets: { to: any, loss_bursts: { begin: 5%, end: 20% } }
        - packets: { to: any, corrupt: 10% }
        - packets: { to: any, rate: 5kB/s }
        - packets: { from: any, to: clients, loss: 30% }
        - packets: { from: any, rebind: true }
    - every: 1s
      for: 200ms
      one_of:
        - { weight: 4, connections: { to: follower, reset: true } }
        - connections: { from: any, half_open: true }
        - connections: { to: any, limit: 1kB }
    - every: 4s
      for: 2s
      one_of:
        - messages: { to: any, hold: true }
        - messages: { type: request_vote, to: any, hold: true }
        - messages: { type: request_vote_reply, to: any, hold: true }
        - messages: { from: any, duplicate: 50%, behind: 1s }
        - messages: { from: any, reorder: 30%, behind: 500ms }
        - messages: { type: append_reply, delay: 500ms }
    - every: 10s
      for: 2s
      one_of:
        - partition: { isolate: any, mode: reject }
        - partition: { isolate: any, flapping: { up: 300ms, down: 500ms } }
        - partition: { shape: bridge }
        - partition: { shape: majorities-ring }

- name: storm

- name: storm with disk errors
  guarantees: [survives-slow-disk, survives-disk-errors]
  rules:
    - every: 5s
      during: 0s..100s
      for: 1s
      one_of:
        - { weight: 2, disk: { node: any, on: write, error: ENOSPC, share: 10% } }
        - disk: { node: any, on: write, short: true, share: 10% }
        - disk: { node: any, on: rename, error: EIO }
        - disk: { node: any, on: fsync, stall: true }

- name: storm with power losses
  guarantees: [survives-power-loss]

# A `hook` without a name stands for each hook of the system.
- name: storm with operator actions
  rules:
    - { every: 1500ms, for: 1ms, one_of: [hook: { node: any }] }
    - { every: 5s, for: 1ms, one_of: [transfer: { to: follower }] }
    - every: 8s
      during: 0s..100s
      for: 1s
      one_of: [{ weight: 2, terminate: { node: any } }, starve: { node: any, cpu: 5% }]

# An outage that lasts as long as the skew must not look endless, so the skew is small.
- name: storm with clock skew
  rules:
    - every: 4s
      for: 3s
      one_of:
        - clock: { node: any, jump: +5s }
        - clock: { node: any, jump: -5s }
        - clock: { node: any, rate: 1.1 }
        - clock: { node: any, strobe: { by: 1s, every: 200ms } }

- name: storm with disk errors and power losses
  guarantees: [survives-slow-disk, survives-disk-errors, survives-power-loss]
