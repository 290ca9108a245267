# yaml-language-server: $schema=../docs/schema/workload.json
# CPU starvation: nodes are slow, but not down. A leader that stalls for longer than an election
# timeout is deposed, and resumes without knowing it. A permanently slow minority must not delay the
# others. Stresses timeouts, leases and elections under load. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: pinned }
workload:
  kind: register
  keys: 5
  mix: { read: 6, write: 4 }
duration: 20s
faults:
  - { at: 1s, for: 4s, all_of: [starve: { node: leader, cpu: 20%, cycle: 2s }] }
  - { at: 7s, for: 3s, all_of: [starve: { node: minority, cpu: 5% }] }
  - at: 12s
    for: 6s
    one_of:
      - starve: { node: leader, cpu: 20%, cycle: 2s }
      - starve: { node: minority, cpu: 10%, cycle: 1s }
      - starve: { node: n1, cpu: 20% }
expect:
  recovers_within: 10s
