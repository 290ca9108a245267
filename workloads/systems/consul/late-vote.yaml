# yaml-language-server: $schema=../../../docs/schema/workload.json
# The votes for n1 arrive after a heartbeat from the next term's leader. n1 adopts that term from
# the heartbeat, counts the old votes, and becomes its second leader (docs/findings.md). No node
# crashes. Expected verdict: sometimes fail with 1.7.3 (wire-leaders).
system: { file: system.yaml, nodes: 3 }
clients: { count: 9, rate: 30/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 200, mix: { write: 1 } }   # nothing is read before the end
duration: 80s
faults:
  - every: 8s
    sequence:
      # The leader steps down.
      - { for: 1200ms, all_of: [messages: { type: append_reply, drop: 100% }] }
      # n1 learns of other candidates only from their heartbeats. Then its votes arrive.
      - for: 6s
        until: { message: { type: heartbeat, to: n1, nth: 2 } }
        all_of:
          - messages: { type: request_vote_reply, to: n1, hold: true }
          - messages: { type: [request_vote, append_entries], to: n1, drop: 100% }
expect: { faults: 0, progress: 30s, recovers_within: 30s }
