# yaml-language-server: $schema=../docs/schema/workload.json
# Bit flips in packets. QUIC authenticates every packet, so corruption must act like packet loss. A
# transport that accepted a corrupt packet would do more harm. Expected verdict: pass.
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
      - packets: { corrupt: 5% }
      - packets: { corrupt: 20%, correlation: 50%, from: leader }
expect:
  recovers_within: 10s
