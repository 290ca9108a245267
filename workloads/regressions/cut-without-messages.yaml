# yaml-language-server: $schema=../../docs/schema/workload.json
# Partitions two followers from each other while n1 leads. That link carries only keep-alives and no
# Raft messages, so the fault is vacuous. Expected verdict: unknown.
system: { kind: raft, nodes: 3, observe_messages: true }
clients: { count: 6, rate: 100/s, routing: leader, timeout: 400ms }
workload: { kind: register, keys: 2, mix: { read: 1, write: 1 } }
duration: 6s
faults:
  - at: 1s
    sequence:
      - { for: 100ms, all_of: [transfer: { to: n1 }] }
      - { wait: 500ms }
      - { for: 1s, all_of: [partition: { grudge: { n2: [n3] }, direction: both }] }
