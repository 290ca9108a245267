# yaml-language-server: $schema=../../docs/schema/workload.json
# After openraft#2080: no leader is elected for 8 s, although three connected nodes are a majority.
# Dropping all vote replies emulates the stall. The cluster recovers after the heal, so only
# `gap_max` detects it. Expected verdict: fail (availability).
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: any, timeout: 400ms }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 16s
budget: minority
faults:
  - at: 2s
    sequence:
      - { for: 100ms, all_of: [transfer: { to: n1 }] }
      - { wait: 500ms }
      - for: 8s
        all_of:
          - partition: { grudge: { n1: [n3, n4, n5], n2: [n5], n3: [n5], n4: [n5] }, direction: both }
          - messages: { type: [pre_vote_reply, request_vote_reply], drop: 100% }
expect: { recovers_within: 5s, gap_max: 2s }
