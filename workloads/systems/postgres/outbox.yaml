# yaml-language-server: $schema=../../../docs/schema/workload.json
# A table as a log, which consumers read from the last serial number that they saw. PostgreSQL gives
# a row its number before the transaction commits, so a later number may be visible first, and the
# consumer never sees the earlier one. No isolation level prevents that. Expected verdict: fail
# (stream: skipped polls), without any fault.
system: { file: system.yaml, nodes: 1 }
clients: { count: 20, rate: 2000/s, timeout: 1s }
workload: { kind: stream, keys: 1, mix: { send: 1, poll: 1 } }
duration: 5s
faults: none
checks: [stream]
