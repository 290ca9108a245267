# yaml-language-server: $schema=../../../docs/schema/workload.json
# Failed machines are replaced under load: a node is killed, removed from the members, and rejoins
# with an empty disk. Then the leader is killed, so the quorum needs the new member.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 5, rate: 100/s, timeout: 1s }
workload: { kind: register, keys: 20, mix: { read: 4, write: 4, cas: 2 } }
duration: 20s
faults:
  - { at: 2s, for: 2s, all_of: [replace: { node: follower }] }
  - { at: 8s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 11s, for: 2s, all_of: [replace: { node: leader }] }
  - { at: 17s, for: 1s, all_of: [kill: { node: follower }] }
