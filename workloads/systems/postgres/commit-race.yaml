# yaml-language-server: $schema=../../../docs/schema/workload.json
# Transactions at SERIALIZABLE commit while another one is visible, but still has its predicate
# locks. There are no faults. A trigger prolongs that moment, unless `system.with.locks` is 0.
# Expected verdict: fail (serializable), by G2-item. This is a bug of PostgreSQL 15.18 and 18.6.
system: { file: system-slow-commits.yaml, nodes: 1 }
clients: { count: 64, rate: 400/s, routing: any, timeout: 5s }
workload:
  kind: list-append
  keys: 100
  active_keys: 8
  writes_per_key: 32
  txn_length: 7
  mix: { r: 90, append: 1 }   # with more writes, the pivots abort each other
  consistency: serializable
duration: 30s
