# yaml-language-server: $schema=../../docs/schema/workload.json
# After nats-server#7545: n1 is isolated, three nodes are killed, and n4 is removed, in quick
# succession. Each fault must be injected on time. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: any, timeout: 400ms, retry_for: 8s }
workload: { kind: set-full, keys: 1, mix: { add: 3, read: 1 } }
duration: 18s
faults:
  - at: 2s
    sequence:
      - { for: 6s, next: 300ms, all_of: [partition: { isolate: n1 }] }
      - { for: 900ms, next: 200ms, all_of: [kill: { node: [n1, n2, n3] }] }
      - { for: 100ms, all_of: [members: { remove: n4 }] }
expect: { recovers_within: 8s }
