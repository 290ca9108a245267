# yaml-language-server: $schema=../../../docs/schema/workload.json
# n1 leads and is isolated, while its only client keeps publishing. n2 takes over. n1 rejoins with a
# stalled disk, while n3 is isolated. No message can now reach two disks, so none may be confirmed.
# RabbitMQ 4.2.5 confirms them, because n1's responses still report the end of its old log (fixed in
# RabbitMQ 4.3.3). Expected verdict: fail (durable-copies).
system: { file: system.yaml, nodes: 3, with: { queues: 1 } }
clients: { count: 1, rate: 50/s, routing: pinned, timeout: 400ms }
workload: { kind: broker, keys: 1, mix: { publish: 30, receive: 1 } }
duration: 85s
faults:
  - at: 2s
    sequence:
      - { for: 3s, all_of: [partition: { isolate: n3 }] }   # so n2 has the longer log, and is elected
      - { for: 40s, all_of: [partition: { isolate: n1, mode: reject }] }
      - { for: 25s, all_of: [partition: { isolate: n3 }] }
  - { at: 44s, for: 40s, all_of: [disk: { node: n1, on: fsync, stall: true, files: "**/quorum/**/*.wal" }] }
expect: { copies: majority, progress: 60s, recovers_within: 60s, redelivers_within: 30s, faults: 0 }
