# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `read-index-reused`. n1 leads, and reads are in progress. Its peers'
# responses are held, and a moment later all messages between it and them are dropped. They elect
# another leader, which serves writes. Before n1 steps down, its clients send new reads, and then
# the held responses arrive. These confirm leadership at an earlier time, so using them for the new
# reads returns stale values. (A pause would not work: connections to a paused process close, which
# loses the held messages.) Expected verdict: pass; with `--plant read-index-reused` fail
# (linearizable).
system: { kind: raft, nodes: 5, election_timeout: 2s }
clients: { count: 30, rate: 300/s, routing: pinned, timeout: 500ms }
workload:
  kind: register
  keys: 2
  mix: { read: 3, write: 1 }
duration: 10s
faults:
  - { at: 1s, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2500ms
    sequence:
      - { for: 5s, next: 0s, all_of: [messages: { type: [append_entries, heartbeat], to: n1, drop: 100% }] }
      - { for: 3600ms, next: 100ms, all_of: [messages: { type: append_reply, to: n1, hold: true }] }
      - { for: 4500ms, all_of: [messages: { type: [append_entries, heartbeat], from: n1, drop: 100% }] }
expect:
  recovers_within: 20s
