# yaml-language-server: $schema=../docs/schema/workload.json
# Links have low bandwidth and a short queue, or drop everything larger than a heartbeat. The leader
# then looks alive but makes no progress. Stresses leaders with lagging followers. With so few
# clients the packets are small (45 bytes on average), and so are these limits.
# Expected verdict: pass.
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
      - packets: { rate: 12kB/s, queue: 2kB }
      - packets: { mtu: 80B, from: leader }
      - packets: { rate: 20kB/s, queue: 2kB, mtu: 200B, from: leader }
expect:
  recovers_within: 10s
