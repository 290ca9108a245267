# yaml-language-server: $schema=../docs/schema/workload.json
# A minority is killed repeatedly, and its logs are corrupted in a different way each time. The
# nodes must detect the corruption, and recover the lost entries from their peers before they vote
# again. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 6, rate: 200/s, routing: any }
workload:
  kind: register
  keys: 5
  mix: { read: 2, write: 2, cas: 1 }
duration: 15s
faults:
  - { at: 1s, for: 500ms, all_of: [damage: { files: "*.wal", bitflip: 3 }] }
  - { at: 4s, for: 500ms, all_of: [damage: { files: "*.wal", truncate: 200B }] }
  - { at: 7s, for: 500ms, all_of: [damage: { files: "*.wal", zero_page: 1 }] }
  - { at: 10s, for: 500ms, all_of: [damage: { files: "*.wal", copy_range: 500B }] }
  - { at: 12s, for: 1s, all_of: [damage: { files: "*.wal", restore: { from: before } }] }
expect:
  recovers_within: 10s
