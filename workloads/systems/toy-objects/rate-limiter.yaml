# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients ask for permission, and some open the next window. Expected verdict: pass; fail with
# `--set system.with.mistake=hasty`.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned }
workload: { object: ../../objects/rate-limiter.yaml, keys: 2, mix: { request: 6, next_window: 1, used: 2 } }
duration: 5s
faults:
  - { at: 1s, for: 1s, all_of: [partition: { isolate: n2 }] }
  - { at: 3s, for: 1s, all_of: [pause: { node: n3 }] }
