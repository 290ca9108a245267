# yaml-language-server: $schema=../docs/schema/workload.json
# The cluster is partitioned into a minority and a majority, differently each time. Only the
# majority may make progress. The minority must reject its pinned clients instead of serving stale
# reads. Expected verdict: pass.
system: { kind: raft, nodes: 5 }
clients: { count: 10, rate: 300/s, routing: pinned }
workload:
  kind: register
  keys: 8
  mix: { read: 5, write: 4, cas: 1 }
duration: 20s
faults:
  - every: 4s
    for: 2s
    all_of:
      - partition: { shape: halves }
expect:
  recovers_within: 10s
