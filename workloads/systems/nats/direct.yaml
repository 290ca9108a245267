# yaml-language-server: $schema=../../../docs/schema/workload.json
# Any replica serves reads, and traffic to one of them is delayed. It may lack writes that the
# leader has acknowledged. Expected verdict: fail (linearizable: stale reads), as documented.
system: { file: system.yaml, nodes: 3, with: { direct: true } }
clients: { count: 6, rate: 300/s, routing: pinned, timeout: 2s }
workload: { kind: register, keys: 2, mix: { read: 2, write: 1 } }
duration: 8s
faults:
  - { at: 1s, for: 5s, all_of: [packets: { delay: 50ms, to: follower }] }
