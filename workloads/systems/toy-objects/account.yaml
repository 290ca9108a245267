# yaml-language-server: $schema=../../../docs/schema/workload.json
# Clients deposit and withdraw, and no account may be overdrawn. Expected verdict: pass; fail with
# `--set system.with.mistake=hasty`.
system: { file: system.yaml, nodes: 3 }
clients: { count: 6, rate: 150/s, routing: pinned }
workload: { object: ../../objects/account.yaml, keys: 2 }
duration: 5s
faults:
  - { at: 1s, for: 1s, all_of: [partition: { isolate: n2 }] }
  - { at: 3s, for: 1s, all_of: [pause: { node: n3 }] }
