# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `io-out-of-order`. All disks are slow for a while, so further log writes
# queue up behind the pending ones. With the bug, nodes apply entries in different orders, which
# lists preserve permanently. Expected verdict: pass; with `--plant io-out-of-order` fail
# (state-digests).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: list-append
  keys: 3
duration: 5s
faults:
  - { at: 1s, for: 2s, all_of: [disk: { node: all, files: "*.wal", on: fsync, delay: 60ms }] }
expect:
  recovers_within: 10s
