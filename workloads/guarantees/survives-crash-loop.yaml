# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Nothing is lost if a crash interrupts the recovery from the last.
faults:
  - { after: recovery, for: 4s, restart: { node: any, every: 1s } }
