# yaml-language-server: $schema=../docs/schema/workload.json
# Packet loss in bursts (Gilbert-Elliott model) on all links, or correlated loss on the leader's
# links. Unlike independent loss, a burst drops whole flights. Stresses retransmission and failure
# detection. Expected verdict: pass.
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
      - packets: { loss_bursts: { begin: 1%, end: 15% } }
      - packets: { loss_bursts: { begin: 2%, end: 10%, within: 80%, between: 1% }, from: leader }
      - packets: { loss: 20%, correlation: 70%, to: leader }
expect:
  recovers_within: 10s
