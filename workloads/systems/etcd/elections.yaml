# yaml-language-server: $schema=../../../docs/schema/workload.json
# The leader fails every few seconds, on links that drop, delay, duplicate and reorder packets. The
# messages between nodes are checked against Raft's invariants. The workload is short, so that it
# can run hundreds of times. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 5, rate: 100/s, routing: any, timeout: 1s }
workload: { kind: register, keys: 10 }
duration: 9s
faults:
  - every: 3s
    for: { draw: 300ms..1500ms }
    one_of:
      - kill: { node: leader }
      - kill: { node: majority }
      - pause: { node: leader }
      - partition: { isolate: leader }
      - partition: { isolate: leader, direction: in }
      - partition: { isolate: leader, direction: out }
  - at: 0s
    for: 8s
    one_of:
      - packets: { loss: 3% }
      - packets: { delay: 5ms, jitter: 10ms }
      - packets: { duplicate: 5%, reorder: 5%, reorder_by: 20ms }
      - connections: { reset: true }
expect: { progress: 40s, recovers_within: 40s, faults: 0 }
