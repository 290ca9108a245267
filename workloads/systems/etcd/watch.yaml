# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients change keys and watch them, while nodes are isolated, killed and paused. Each client
# resumes its watch after the last revision that it saw, often on another node. A watch must deliver
# every change once and in order, and none from the future. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 4, rate: 100/s, routing: any, timeout: 1s }
workload: { kind: stream, keys: 3, mix: { send: 1, poll: 1 } }
duration: 18s
faults:
  - { at: 1s, for: 4s, all_of: [partition: { isolate: leader }] }
  - { at: 8s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 13s, for: 2s, all_of: [pause: { node: follower }] }
checks: [stream, election-safety, state-digests]
expect:
  recovers_within: 10s
