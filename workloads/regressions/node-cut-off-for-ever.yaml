# yaml-language-server: $schema=../../docs/schema/workload.json
# All messages to n3 are dropped until the end of the run, so it never gets the whole log. That is
# not a violation. Expected verdict: pass.
system: { kind: raft, nodes: 3 }
clients: { count: 9, rate: 200/s, routing: any, timeout: 300ms }
workload: { kind: register, keys: 4, mix: { read: 1, write: 1 } }
duration: 5s
faults:
  - { at: 2s, for: ever, all_of: [messages: { to: n3, drop: 100% }] }
