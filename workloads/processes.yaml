# yaml-language-server: $schema=../docs/schema/workload.json
# Every way to end and restart a process. The leader is terminated and first transfers its
# leadership. A follower restarts at once, and one node restarts in a loop. A minority is killed,
# and finally all nodes. Acknowledged writes must survive, and a clean shutdown must not look like a
# failure. Stresses leadership transfer, recovery and catching up. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 200/s, routing: any, timeout: 500ms }
workload:
  kind: register
  keys: 5
  mix: { read: 4, write: 4, cas: 2 }
duration: 20s
faults:
  - { at: 1s, for: 1s, all_of: [terminate: { node: leader }] }
  - { at: 4s, for: 500ms, all_of: [restart: { node: follower, how: terminate }] }
  - { at: 6s, for: 500ms, all_of: [restart: { node: leader }] }
  - { at: 8s, for: 3s, all_of: [restart: { node: n2, every: 500ms }] }
  - { at: 12s, for: 1s, all_of: [kill: { node: minority }] }
  - { at: 15s, for: 1s, all_of: [kill: { node: all }] }
expect:
  recovers_within: 10s
