# yaml-language-server: $schema=../../../docs/schema/workload.json
# KAFKA-17754. An EndTxn is delayed, so the producer repeats it on a new connection and goes on. The
# first one then arrives, and commits or aborts whatever transaction is open.
# Expected verdict with Kafka 3.9: fail, with an aborted read or a lost write.
system:
  file: system.yaml
  nodes: 1
  with: { processing_ms: 300, producer: { socket.timeout.ms: 1000 } }
clients: { count: 10, rate: 30/s, timeout: 15s }
workload: { kind: stream, keys: 2, mix: { txn: 1 }, aborts: 50% }
duration: 5m
faults:
  - after: recovery
    for: 40s
    all_of:
      # TCP retransmits after about 3 and 6 s, so the new connection comes first.
      - partition: { isolate: n1, clients: true, direction: in, flapping: { up: 4s, down: 4s } }
expect: { recovers_within: 30s, progress: 1m }
