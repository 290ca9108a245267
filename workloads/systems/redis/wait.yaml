# yaml-language-server: $schema=../../../docs/schema/workload.json
# As acknowledged.yaml, but an addition succeeds only if WAIT confirms it on a replica. The isolated
# master has no replica, so its additions are indeterminate. This does not make Redis safe in
# general, but nothing is lost in this schedule. Expected verdict: pass.
system: { file: system.yaml, nodes: 3, with: { wait: 1 } }
clients: { count: 6, rate: 200/s, routing: leader, timeout: 1s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }   # nothing is read before the end
duration: 2m   # only a limit
faults:
  # If the partition healed before the failover has ended, a replica could still confirm additions
  # of the old master.
  - after: recovery
    sequence:
      - { name: { old: leader }, inject: [partition: { isolate: $old }] }
      - { on: { served: { writes: 20, without: $old } }, within: 1m }
      - { heal: all }
      - { wait: 5s }   # Sentinel takes ten seconds to make the old master a replica
checks: [set-full, election-safety]
