# yaml-language-server: $schema=../../../docs/schema/workload.json
# The same as stale-reads.yaml, but clients write to another key before each read, which makes their
# nodes catch up. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 12, rate: 600/s, routing: pinned, read_after_write: 95%, timeout: 2s }
workload:
  kind: register
  keys: 100
  mix: { read: 2, write: 1 }
duration: 12s
faults:
  - { at: 1s, for: 4s, all_of: [packets: { delay: 100ms, to: follower }] }
  - { at: 7s, for: 2s, all_of: [partition: { isolate: follower }] }
checks: [linearizable, election-safety]
