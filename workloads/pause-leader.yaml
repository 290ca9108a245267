# yaml-language-server: $schema=../docs/schema/workload.json
# The leader is paused for longer than an election takes, as in a long GC pause. When it resumes, it
# briefly still acts as the leader. Stresses reads at a deposed leader. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: pinned }
workload:
  kind: register
  keys: 5
  mix: { read: 6, write: 4 }
duration: 20s
faults:
  - every: 4s
    for: 2s
    all_of:
      - pause: { node: leader }
expect:
  recovers_within: 10s
