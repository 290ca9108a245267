# yaml-language-server: $schema=../../../docs/schema/workload.json
# The power fails seconds after the first start of a server. Nomad 1.11.3 does not sync the file
# with its ID, finds it empty, and ends at every start. Linux writes such a file back after half a
# minute. Expected verdict: invalid (nodes-alive).
system: { file: system.yaml, nodes: 3, writeback: 30s }
clients: { count: 3, rate: 20/s, timeout: 2s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }
duration: 5s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: follower }] }
