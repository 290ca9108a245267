# yaml-language-server: $schema=../../docs/schema/workload.json
# After openraft#1796: the leader removes a live node while it reaches only one follower. Elections
# must not deadlock. Expected verdict: pass.
system: { kind: raft, nodes: 6 }
clients: { count: 10, rate: 200/s, routing: any, timeout: 400ms }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 16s
faults:
  - at: 2s
    sequence:
      - { for: 100ms, all_of: [transfer: { to: n1 }] }
      - { wait: 300ms }
      - { for: 7s, next: 100ms, all_of: [partition: { grudge: { n1: [n3, n4, n5, n6] }, direction: both }] }
      - { for: 100ms, all_of: [members: { remove: n6 }] }
expect: { recovers_within: 8s }
