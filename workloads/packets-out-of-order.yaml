# yaml-language-server: $schema=../docs/schema/workload.json
# Packets are reordered and duplicated on all links. QUIC repairs this, so Raft never sees a message
# out of order. Stresses the transport. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 12s
faults:
  - every: 4s
    for: 2500ms
    one_of:
      - packets: { reorder: 20%, reorder_by: 15ms, duplicate: 10% }
      - packets: { delay: 10ms, jitter: 10ms, distribution: pareto, duplicate: 30% }
      - packets: { delay: 15ms, jitter: 10ms, distribution: normal, correlation: 50%, from: leader }
expect:
  recovers_within: 10s
