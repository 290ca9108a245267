# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: A node whose disk fails loses no write, and returns.
faults:
  # The node may exit. It is then started again. With `files`, a write also fails if it needs no new
  # space, as in a preallocated log. A write that no disk has taken does not survive the crash.
  - after: recovery
    sequence:
      - name: { old: leader }
        for: 1s
        disk: { node: $old, on: write, error: ENOSPC, files: "**/*" }
      - { for: 300ms, kill: $old }
  # The same on all nodes, so that none can make up for another.
  - after: recovery
    sequence:
      - { for: 1s, disk: { node: all, on: write, error: ENOSPC, files: "**/*" } }
      - { for: 300ms, kill: all }
  # A write that is acknowledged although no disk could sync it does not survive a power loss. The
  # clients rest, because the sync of their next write would save it.
  - after: recovery
    needs: [survives-power-loss]
    sequence:
      - { inject: [disk: { node: all, on: fsync, error: EIO }] }
      - { wait: 1s }
      - { rest: 1s, next: 200ms }
      - { heal: all }
      - { for: 300ms, power_loss: all }
