# What random combinations draw from: every fault and option that a correct system must survive.
# Left out are `wipe`, skew of monotonic clocks, undetected corruption, and tears within a page.
#
# `$victim` stands for the target. `like` is the fault whose omission also omits this one, and
# pool.rs explains `effect`.
partition:
  weight: 16
  effect: impairs
  options:
    - { isolate: $victim }
    - { isolate: $victim }
    - { isolate: $victim }
    - { isolate: $victim }
    - { isolate: $victim, direction: in }
    - { isolate: $victim, direction: out }
    - { isolate: $victim, mode: hold }
    - { isolate: $victim, mode: reject }
    - { isolate: $victim, clients: true, direction: out }
    - { isolate: $victim, flapping: { up: 300ms, down: 500ms } }
    - { shape: halves }
    - { shape: bridge }
    - { shape: majorities-ring }
packets:
  weight: 6
  effect: impairs
  options:
    - { from: $victim, loss: 20% }
    - { to: $victim, loss_bursts: { begin: 5%, end: 20% } }
    - { from: $victim, delay: 300ms }
    - { to: $victim, delay: 50ms, jitter: 50ms, distribution: pareto }
    - { from: $victim, duplicate: 20%, reorder: 20%, reorder_by: 1s }
    - { to: $victim, duplicate: 20%, reorder: 20%, reorder_by: 1s }
    - { to: $victim, corrupt: 10% }
    - { to: $victim, rate: 5kB/s }
    - { from: $victim, to: clients, loss: 30% }
    - { from: $victim, rebind: true }
    - { loss: 5%, delay: 20ms, jitter: 20ms }
connections:
  weight: 2
  effect: impairs
  options:
    - { to: $victim, reset: true }
    - { from: $victim, half_open: true }
    - { to: $victim, limit: 1kB }
    - { reset: true }
responses:
  weight: 2
  effect: impairs
  options:
    - { from: $victim, to: clients, instead: close, share: 20% }
    - { from: $victim, to: clients, instead: reset, share: 20%, delay: 500ms }
    - { from: $victim, to: all, instead: close, share: 20% }
messages:
  weight: 3
  effect: impairs
  options:
    - { to: $victim, hold: true }
    - { from: $victim, hold: true }
    - { to: $victim, drop: 30% }
    - { from: $victim, duplicate: 50%, behind: 1s }
    - { from: $victim, reorder: 30%, behind: 500ms }
    - { type: append_entries, drop: 100% }
    - { type: append_reply, delay: 500ms }
kill: { weight: 10, effect: stops, options: [{ node: $victim }] }
terminate: { weight: 2, effect: stops, options: [{ node: $victim }] }
restart: { weight: 2, effect: acts, like: kill, options: [{ node: $victim }] }
pause: { weight: 5, effect: stops, options: [{ node: $victim }] }
starve:
  weight: 1
  effect: stops
  like: pause
  options: [{ node: $victim, cpu: 5% }, { node: $victim, cpu: 20%, cycle: 1s }]
# An outage that lasts as long as the skew must not look endless, so the skew is small.
clock:
  weight: 2
  effect: impairs
  options:
    - { node: $victim, jump: +5s }
    - { node: $victim, jump: -5s }
    - { node: $victim, rate: 1.1 }
    - { node: $victim, strobe: { by: 1s, every: 200ms } }
power_loss:
  weight: 4
  effect: stops
  options: [{ node: $victim }, { node: $victim, torn: { of: pages } }]
disk latency:
  weight: 3
  effect: impairs
  options:
    - { node: $victim, on: fsync, delay: 200ms }
    - { node: $victim, on: write, delay: 50ms }
    - { node: $victim, on: fsync, stall: true }
disk error:
  weight: 3
  effect: breaks
  options:
    - { node: $victim, on: write, error: ENOSPC, share: 10% }
    - { node: $victim, on: write, error: EIO, share: 10% }
    - { node: $victim, on: write, error: ENOSPC, files: "**/*" }
    - { node: $victim, on: write, short: true, share: 10% }
    - { node: $victim, on: fsync, error: EIO, lose: true }
    - { node: $victim, on: rename, error: EIO }
limit: { weight: 1, effect: breaks, like: disk, options: [{ node: $victim, open_files: 8 }] }
damage:
  weight: 1
  effect: erases
  options:
    - { node: $victim, bitflip: 10 }
    - { node: $victim, truncate: 1kB }
replace: { weight: 1, effect: erases, options: [{ node: $victim }] }
hook: { weight: 10, effect: acts, options: [{ node: $victim }] }
upgrade: { weight: 2, effect: acts, options: [{ node: $victim, to: next }] }
transfer: { weight: 2, effect: acts, options: [{ to: $victim }] }
members: { weight: 2, effect: erases, options: [{ demote: $victim }] }
