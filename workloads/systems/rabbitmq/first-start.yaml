# yaml-language-server: $schema=../../../docs/schema/workload.json
# The power fails seconds after the first start of a node. RabbitMQ 4.2.5 does not sync the file
# with its feature flags, and would not start if it were empty. But it rewrites that file with
# O_TRUNC, so ext4 with default options keeps it (docs/findings.md). Expected verdict: pass.
system: { file: system.yaml, nodes: 1, with: { queues: 1 }, writeback: 30s }
clients: { count: 2, rate: 20/s, timeout: 2s }
workload: { kind: broker, keys: 1 }
duration: 20s
faults:
  - { at: 1s, for: 1s, all_of: [power_loss: { node: all }] }
budget: unlimited
expect: { progress: 60s, recovers_within: 60s, redelivers_within: 10s, drains_within: 20s }
