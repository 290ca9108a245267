# yaml-language-server: $schema=../../../docs/schema/workload.json
# Its log cannot be written, so PostgreSQL panics at the record of a sequence. Other
# sessions have already committed values that this record covers, and these are returned again.
# Expected verdict: usually fail (unique-ids).
system: { file: system.yaml, nodes: 1 }
clients: { count: 6, rate: 150/s, routing: pinned, timeout: 1s }
workload: { kind: unique-ids, keys: 1 }
duration: 20s
faults:
  - { every: 6s, for: 2s, all_of: [disk: { node: n1, files: "db/pg_wal/*", on: write, error: ENOSPC }] }
