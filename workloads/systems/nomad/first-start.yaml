# yaml-language-server: $schema=../../../docs/schema/workload.json
# A server loses power seconds after its first start. Nomad 1.11.3 does not sync its node ID file,
# finds it empty, and exits at every start. Linux writes such a file back after half a minute.
# Expected verdict: fail (nodes-alive).
system: { file: system.yaml, nodes: 3, writeback: 30s }
clients: { count: 3, rate: 20/s, timeout: 2s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }
duration: 5s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: follower }] }
