# yaml-language-server: $schema=../docs/schema/workload.json
# Every kind of network partition in turn: all shapes, symmetric and asymmetric, dropping,
# rejecting, holding and flapping, with and without clients. Stresses elections under every view of
# the cluster, and lost responses. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: any, timeout: 500ms }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 19s
faults:
  - { at: 500ms, for: 1s, all_of: [partition: { isolate: leader }] }
  - { at: 1900ms, for: 1s, all_of: [partition: { isolate: leader, direction: out, clients: true }] }
  - { at: 3300ms, for: 1s, all_of: [partition: { isolate: leader, direction: in, mode: reject }] }
  - { at: 4700ms, for: 1s, all_of: [partition: { isolate: any, mode: hold }] }
  - { at: 6100ms, for: 1s, all_of: [partition: { shape: one, flapping: { up: 200ms, down: 300ms } }] }
  - { at: 7500ms, for: 1s, all_of: [partition: { shape: minority, mode: reject, clients: true }] }
  - { at: 8900ms, for: 1s, all_of: [partition: { shape: majority, direction: in }] }
  - { at: 10300ms, for: 1s, all_of: [partition: { shape: halves, mode: hold }] }
  - { at: 11700ms, for: 1s, all_of: [partition: { shape: majorities-ring }] }
  - { at: 13100ms, for: 1s, all_of: [partition: { shape: minority-third, direction: out }] }
  - { at: 14500ms, for: 1s, all_of: [partition: { shape: bridge, clients: true }] }
  - { at: 15900ms, for: 1s, all_of: [partition: { shape: leader-with-follower, clients: true }] }
  - { at: 17300ms, for: 1s, all_of: [partition: { grudge: { n1: [n2, n3], n4: [n5] } }] }
expect:
  recovers_within: 10s
