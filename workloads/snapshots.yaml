# yaml-language-server: $schema=../docs/schema/workload.json
# Snapshot transfers to nodes that have fallen behind. Three nodes take a snapshot every 200 entries
# and keep 50 entries before it. Each fault lasts much longer, so a rejoining node needs a snapshot.
# It arrives in chunks alongside other traffic, sometimes from a leader that is isolated halfway
# through. Expected verdict: pass.
system: { kind: raft, nodes: 3, snapshot_entries: 200 }
clients:
  count: 10
  rate: 600/s
  routing: leader
workload:
  kind: register
  keys: 8
  mix: { read: 2, write: 6, cas: 2 }
duration: 20s
faults:
  - every: 4s
    for: 2500ms
    one_of:
      - kill: { node: follower }
      - pause: { node: follower }
      - kill: { node: leader }
      - partition: { isolate: leader }
expect:
  recovers_within: 10s
