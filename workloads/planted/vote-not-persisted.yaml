# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `vote-not-persisted`. The links form a ring n1-n2-n3-n4-n5, and all others
# are blocked. So n1 needs the votes of n5 and n2, and n3 those of n2 and n4. All nodes send
# pre-vote requests at the same instant. The links are slow, so all become candidates of term 1, and
# remain so for seconds. Then n2 is repeatedly killed and restarted. If it forgets its vote, it
# votes for both n1 and n3. Later n4 and n5 are killed too, and vote for the neighbour that is still
# a candidate. Usually both n1 and n3 win term 1. Expected verdict: pass; with
# `--plant vote-not-persisted` fail (vote-once, and usually election-safety).
system: { kind: raft, nodes: 5, first_election_timeout: 2s, election_timeout: 8s }
clients: { count: 5, rate: 100/s, routing: any }
workload:
  kind: register
  keys: 3
  mix: { read: 1, write: 1 }
duration: 10s
faults:
  - at: 0s
    for: 9500ms
    all_of:
      - packets: { delay: 30ms }
      - packets: { loss: 100%, from: n1, to: n3 }
      - packets: { loss: 100%, from: n3, to: n1 }
      - packets: { loss: 100%, from: n1, to: n4 }
      - packets: { loss: 100%, from: n4, to: n1 }
      - packets: { loss: 100%, from: n2, to: n4 }
      - packets: { loss: 100%, from: n4, to: n2 }
      - packets: { loss: 100%, from: n2, to: n5 }
      - packets: { loss: 100%, from: n5, to: n2 }
      - packets: { loss: 100%, from: n3, to: n5 }
      - packets: { loss: 100%, from: n5, to: n3 }
  - { at: 2500ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 3000ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 3500ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 4000ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 4500ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 5000ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 5500ms, for: 50ms, all_of: [kill: { node: n2 }] }
  - { at: 6s, for: 100ms, all_of: [kill: { node: n4 }, kill: { node: n5 }] }
  - { at: 7s, for: 100ms, all_of: [kill: { node: n4 }, kill: { node: n5 }] }
  - { at: 8s, for: 100ms, all_of: [kill: { node: n4 }, kill: { node: n5 }] }
  - { at: 9s, for: 100ms, all_of: [kill: { node: n4 }, kill: { node: n5 }] }
expect:
  allow_warnings: [no-write-before-faults]
  ok: { read: 1 } # Almost nothing succeeds before the heal: this workload tests votes.
  recovers_within: 40s
