# yaml-language-server: $schema=../../docs/schema/workload.json
# After openraft#1903: a learner loses its disk and rejoins under its name. That is safe, because no
# quorum includes it. Expected verdict: pass.
system: { kind: raft, nodes: 4, members: 3 }
clients: { count: 10, rate: 300/s, routing: leader, timeout: 400ms }
workload: { kind: register, keys: 4, mix: { read: 1, write: 2 } }
duration: 14s
faults:
  # The heal makes n4 a learner again. The wipe waits for it, because wiping a voter is not safe.
  - at: 1s
    sequence:
      - { inject: [members: { promote: n4 }] }
      - { wait: 1s }
      - { heal: all }
      - { wait: 2s }
      - { for: 1s, all_of: [wipe: { node: n4 }] }
expect: { recovers_within: 5s }
