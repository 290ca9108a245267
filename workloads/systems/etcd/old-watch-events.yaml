# yaml-language-server: $schema=../../../docs/schema/workload.json
# A follower misses so many writes that it needs a snapshot, which arrives late. Meanwhile, clients
# see newer revisions on other nodes, and resume their watches on this one. After the snapshot, it
# sends them events that they already have (docs/findings.md).
# Expected verdict: sometimes fail with 3.4.23 and 3.5.1 (stream: nonmonotonic poll).
system: { file: system.yaml, nodes: 3, with: { snapshot_entries: 20 } }
# A pinned client would not get ahead of its node.
clients: { count: 9, rate: 200/s, routing: any, timeout: 1s }
workload: { kind: stream, keys: 1, mix: { send: 1, poll: 1 } }
duration: 12s
faults:
  # Only once: a leader that has sent a snapshot does not compact its log for 30 s.
  - at: 3s
    sequence:
      # `reject` keeps the clients from waiting for this node, so writes go on.
      - name: { behind: follower }
        for: 3s
        all_of: [partition: { isolate: $behind, clients: true, mode: reject }]
      - for: 5s
        all_of:
          - messages: { type: install_snapshot, to: $behind, delay: 2s }
          # The watches must resume before the entries after the snapshot arrive.
          - messages: { type: append_entries, to: $behind, delay: 300ms }
checks: [stream, election-safety, state-digests]
