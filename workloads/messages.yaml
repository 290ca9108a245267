# yaml-language-server: $schema=../docs/schema/workload.json
# Appends and votes are duplicated, delayed, reordered and held. Packet faults cannot cause this,
# because QUIC repairs them. Raft must tolerate all of it, and many implementations did not.
# Expected verdict: pass.
system: { kind: raft, nodes: 5, election_timeout: 250ms }
clients: { count: 10, rate: 300/s, routing: leader }
workload: { kind: register, keys: 4, mix: { read: 2, write: 2, cas: 1 } }
duration: 14s
faults:
  - { at: 1s, for: 3s, all_of: [messages: { type: append_entries, duplicate: 50%, reorder: 20%, behind: 100ms }] }
  - { at: 2s, for: 1s, all_of: [kill: { node: leader }] }
  - { at: 5s, for: 2s, all_of: [messages: { type: [request_vote_reply, pre_vote_reply, append_reply], duplicate: 100%, delay: 5ms, jitter: 40ms }] }
  - { at: 5500ms, for: 1s, all_of: [partition: { isolate: leader }] }
  - { at: 8s, for: 1500ms, all_of: [messages: { type: append_entries, from: leader, hold: true }] }
  - { at: 10s, for: 2s, all_of: [messages: { drop: 20% }] }
  - on: { message: { type: append_entries, nth: 50 } }
    for: 500ms
    all_of: [pause: { node: leader }]
expect:
  recovers_within: 10s
