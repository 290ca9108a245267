# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `stale-append-truncates`. Every append arrives a second time, after many
# later ones. A follower that truncates its log there loses entries that it has acknowledged but
# does not yet know to be committed. Both followers do so, and when the leader is killed, no running
# node has these entries. Expected verdict: pass; with `--plant stale-append-truncates` fail
# (state-machine-safety, and usually linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 10, rate: 300/s, routing: leader }
workload:
  kind: register
  keys: 30
  mix: { read: 1, write: 1 }
duration: 6s
faults:
  - at: 1s
    sequence:
      - { for: 1s, next: 900ms, all_of: [messages: { type: append_entries, duplicate: 100%, behind: 30ms }] }
      - { for: 2s, all_of: [kill: { node: leader }] }
expect:
  recovers_within: 10s
