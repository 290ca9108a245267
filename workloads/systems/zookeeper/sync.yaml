# yaml-language-server: $schema=../../../docs/schema/workload.json
# The same as stale-reads.yaml, but clients send a `sync` before each read. Expected verdict: pass,
# and occasionally fail: ZooKeeper documents that `sync` does not guarantee a current read.
system: { file: system.yaml, nodes: 3, with: { before_reads: sync } }
clients: { count: 6, rate: 120/s, routing: pinned, timeout: 2s }
workload:
  kind: register
  keys: 2
  mix: { read: 2, write: 1 }
duration: 12s
faults:
  - { at: 1s, for: 4s, all_of: [packets: { delay: 100ms, to: follower }] }
  - { at: 7s, for: 2s, all_of: [partition: { isolate: follower }] }
checks: [linearizable, election-safety]
