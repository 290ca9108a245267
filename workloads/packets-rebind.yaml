# yaml-language-server: $schema=../docs/schema/workload.json
# NAT rebinding, and ECN marks that are cleared or signal congestion. Nodes refuse connection
# migration, so they reconnect. Expected verdict: pass.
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
      - packets: { rebind: true }
      - packets: { ecn: bleach, rebind: true, from: leader }
      - packets: { ecn: ce }
expect:
  recovers_within: 10s
