# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients read and write secrets, while the active node is killed and restarted twice. The second
# failover needs the first node to be unsealed again. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 40/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 3 }
duration: 30s
faults:
  - { at: 2s, for: 5s, all_of: [kill: { node: leader }] }
  - { at: 17s, for: 8s, all_of: [kill: { node: leader }] }
expect: { recovers_within: 30s }
