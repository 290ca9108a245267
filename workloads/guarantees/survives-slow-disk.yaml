# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Slow disks change no result.
faults:
  - { after: recovery, for: 2s, disk: { node: all, on: write, delay: 100ms } }
