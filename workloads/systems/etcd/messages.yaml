# yaml-language-server: $schema=../../../docs/schema/workload.json
# Individual messages between members are delayed, duplicated or dropped: the leader's entries, and
# the votes for its successor. Held messages arrive long after they became obsolete.
# Expected verdict: pass.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: pinned, timeout: 1s }
workload: { kind: register, keys: 4, mix: { read: 4, write: 4, cas: 1 } }
duration: 16s
faults:
  - { at: 1s, for: 2s, all_of: [messages: { type: append_entries, from: leader, to: follower, hold: true }] }
  - { at: 4s, for: 2s, all_of: [messages: { type: append_entries, drop: 30%, duplicate: 30% }] }
  # The votes for the next leader are delayed, and its first appends are held.
  - at: 7s
    for: 2s
    all_of:
      - kill: { node: leader }
      - messages: { type: request_vote_reply, delay: 50ms, jitter: 300ms }
  - on: { message: { type: request_vote } }
    for: 500ms
    all_of: [messages: { type: append_entries, hold: true }]
  - { at: 12s, for: 2s, all_of: [messages: { type: append_reply, reorder: 20%, behind: 100ms }] }
expect:
  recovers_within: 10s
