# yaml-language-server: $schema=../docs/schema/workload.json
# Packet loss, latency and reordering, on all links or only those from or to the leader. Stresses
# the transport and, through late messages, the protocol. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 20s
faults:
  - every: 5s
    for: 3s
    one_of:
      - packets: { loss: 10%, delay: 40ms, jitter: 20ms }
      - packets: { loss: 30%, from: leader }
      - packets: { delay: 60ms, jitter: 60ms, to: leader }
expect:
  recovers_within: 10s
