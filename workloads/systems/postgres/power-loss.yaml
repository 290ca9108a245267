# yaml-language-server: $schema=../../../docs/schema/workload.json
# The server repeatedly loses power. With `fsync: true` each transaction is on disk before COMMIT
# returns. Expected verdict: pass; with `--set system.with.fsync=false`, transactions are lost or
# the server cannot restart.
system: { file: system.yaml, nodes: 1, with: { fsync: true } }
clients: { count: 8, rate: 200/s, routing: any, timeout: 1s }
workload: { kind: list-append, keys: 60 }
duration: 13s
faults:
  - { every: 4s, for: 500ms, all_of: [power_loss: { node: n1 }] }
checks: [strict-serializable]
