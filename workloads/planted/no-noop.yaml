# yaml-language-server: $schema=../../docs/schema/workload.json
# Detects the planted bug `no-noop`. n1 leads over slow links and is isolated. The other nodes have
# its last writes, but do not know that they are committed. Then only heartbeats get through. A new
# leader can confirm its leadership but cannot commit, so it must not serve reads.
# Expected verdict: pass; with `--plant no-noop` fail (linearizable).
system: { kind: raft, nodes: 3 }
clients: { count: 30, rate: 600/s, routing: pinned, timeout: 500ms }
workload:
  kind: register
  keys: 1
  mix: { read: 1, write: 1 }
duration: 7s
faults:
  - { at: 0s, for: 6s, all_of: [packets: { delay: 100ms, from: n1 }] }
  - { at: 500ms, for: 200ms, all_of: [transfer: { to: n1 }] }
  - at: 2s
    for: 3s
    all_of:
      - partition: { isolate: n1 }
      - messages: { type: append_entries, from: [n2, n3], drop: 100% }
expect:
  recovers_within: 10s
