# yaml-language-server: $schema=../docs/schema/workload.json
# A tour of the basic faults, one after another. The leader is isolated, silenced, killed and
# paused, the cluster is partitioned, and links are slow and lossy. The gaps allow an election, so
# each fault finds a leader. Each client reads from its own node, soon after another client wrote.
# Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 5, rate: 800/s, routing: near, follower_reads: true, read_after_write: 95% }
workload:
  kind: register
  keys: 100
  mix: { read: 6, write: 3, cas: 1 }
duration: 16s
faults:
  - { at: 1s, for: 1500ms, all_of: [partition: { isolate: leader }] }
  - { at: 4s, for: 1s, all_of: [partition: { isolate: leader, direction: out }] }
  - { at: 6500ms, for: 1s, all_of: [partition: { shape: halves }] }
  - { at: 9s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11500ms, for: 1s, all_of: [pause: { node: leader }] }
  - { at: 14s, for: 1500ms, all_of: [packets: { loss: 5%, delay: 20ms, jitter: 10ms }] }
expect:
  recovers_within: 10s
