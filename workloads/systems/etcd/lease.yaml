# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients acquire leases, while leaders are isolated, killed and paused. A lease is a key attached
# to an etcd lease, and its revision is the fencing token. A new leader resets every lease to its
# full TTL, but the paused leader may still revoke it (docs/findings.md).
# Expected verdict: sometimes fail with 3.4.23 (lease: two holders); fixed in 3.4.31.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 60/s, routing: pinned, timeout: 1s }
workload: { kind: lease, keys: 6, ttl: 2s }
duration: 20s
faults:
  - { at: 2s, for: 3s, all_of: [partition: { isolate: leader }] }
  - { at: 8s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 13s, for: 2s, all_of: [pause: { node: leader }] }
