# yaml-language-server: $schema=../../../docs/schema/workload.json
# Patroni and etcd are paused on the primary, and its successor is killed soon after the failover.
# The old primary reacquires the expired lock, and the successor's commits are lost despite
# synchronous_mode. There are five nodes, so that etcd keeps a majority. Expected verdict: fail
# (set-full: elements lost), also with Patroni 4.1.5.
system: { file: system.yaml, nodes: 5, with: { ttl: 20 } }
clients: { count: 6, rate: 50/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 85s
faults:
  - { at: 2s, for: 60s, all_of: [pause: { node: leader }] }
  - on: { leader: elected }
    sequence:
      - { wait: 1s }
      - { for: 45s, all_of: [kill: { node: leader }] }
checks: [set-full]
expect: { recovers_within: 60s }
