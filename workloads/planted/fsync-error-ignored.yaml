# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `fsync-error-ignored`. For 1.5 s, fsync of the log fails on every node and
# discards the unsynced data, as on Linux. During that time all nodes are killed. A node that
# continued has acknowledged entries that it no longer has. A correct node exits at the first error,
# so the kill finds no running node. Expected verdict: pass; with `--plant fsync-error-ignored` fail
# (commit-stability, and usually lost writes).
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: leader }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 2 }
duration: 6s
faults:
  - at: 2s
    for: 1500ms
    all_of: [disk: { node: all, files: "*.wal", on: fsync, error: EIO, lose: true }]
  - { at: 3s, for: 1s, all_of: [kill: { node: all }] }
expect:
  faults: [1, 0]
  recovers_within: 10s
