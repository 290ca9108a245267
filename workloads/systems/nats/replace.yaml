# yaml-language-server: $schema=../../../docs/schema/workload.json
# One node of five is isolated, three are killed, and another one is removed, in quick succession
# (nats-server#7545). That one rejoins with an empty disk. Every message is synced before it is
# acknowledged, which needs 2.10 or later. Expected verdict: pass.
system: { file: system.yaml, nodes: 5, with: { sync: always, replicas: 5 } }
clients: { count: 5, rate: 20/s, routing: pinned, timeout: 2s }
workload: { kind: stream, keys: 1, mix: { send: 1 } }   # nothing is read before the end
duration: 35s
faults:
  - at: 2s
    sequence:
      - { for: 6s, next: { draw: 100ms..3000ms }, all_of: [partition: { isolate: n1 }] }
      - { for: { draw: 200ms..1000ms }, next: 50ms, all_of: [kill: { node: [n1, n2, n3] }] }
      - { for: 500ms, all_of: [replace: { node: n4 }] }
expect: { progress: 30s, recovers_within: 30s }
