# yaml-language-server: $schema=../../../docs/schema/workload.json
# The leader is isolated, killed and paused, with clients pinned to their nodes. Reads are
# linearizable by default, so an isolated leader must not serve any. Writes that timed out may still
# take effect after the heal. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 12, rate: 800/s, routing: pinned, read_after_write: 95%, timeout: 1s }
workload:
  kind: register
  keys: 100
  mix: { read: 6, write: 3, cas: 1 }
duration: 18s
faults:
  - { at: 1s, for: 4s, all_of: [partition: { isolate: leader }] }
  - { at: 8s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 13s, for: 2s, all_of: [pause: { node: leader }] }
checks: [linearizable, election-safety, state-digests]
expect:
  recovers_within: 10s
