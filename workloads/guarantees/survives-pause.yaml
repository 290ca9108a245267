# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: A long pause, as for a garbage collection, changes no result.
faults:
  - { after: recovery, for: 2s, pause: any }
