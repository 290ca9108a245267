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
    needs: [survives-crash]
    sequence:
      - { for: 1s, disk: { node: all, on: write, error: ENOSPC, files: "**/*" } }
      - { for: 300ms, kill: all }
  # A failed sync loses its data, as on Linux. Only a system that promises to sync gets this.
  - after: recovery
    needs: [survives-crash, survives-power-loss]
    sequence:
      - { for: 1s, disk: { node: all, on: fsync, error: EIO, lose: true } }
      - { for: 300ms, kill: all }
