# yaml-language-server: $schema=../../docs/schema/guarantee.json
promise: Clients that lose their connections leave no wrong state behind.
faults:
  - { after: recovery, for: 2s, partition: { isolate: any, clients: true } }
