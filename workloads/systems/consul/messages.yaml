# yaml-language-server: $schema=../../../docs/schema/workload.json
# Individual requests between servers are delayed or dropped: the leader's entries, the votes for
# its successor, and the responses that the successor needs to commit. Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 100/s, routing: pinned, timeout: 1s }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 14s
faults:
  - { at: 1s, for: 1s, all_of: [messages: { type: append_entries, hold: true }] }
  - { at: 4s, for: 2s, all_of: [messages: { type: append_entries, drop: 10% }] }
  - at: 7s
    for: 5s
    all_of:
      - kill: { node: leader }
      - messages: { type: request_vote_reply, delay: 50ms, jitter: 200ms }
  - on: { message: { type: request_vote } }
    for: 3s
    all_of: [messages: { type: append_reply, delay: 20ms, jitter: 80ms }]
