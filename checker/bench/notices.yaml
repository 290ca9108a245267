# Clients that see little, and clients that see much, on the same faults: does the check `notices`
# predict which of them find a planted bug? docs/detection.md has the result of these commands:
#
#   faultline campaign checker/bench/notices.yaml --simulate --out correct \
#     --set expect.notices.lost_write=0%
#   bugs="ack-before-commit minority-quorum local-leader-read no-noop stale-log-wins
#     follower-read-on-timeout definite-failure-lie retry-applied-twice"
#   for bug in $bugs; do
#     faultline campaign checker/bench/notices.yaml --simulate --seeds 1..20 --plant $bug --out $bug
#   done
#   cargo run --release --manifest-path checker/bench/Cargo.toml -- \
#     notices correct $bugs --output docs/notices.svg
workloads: [../../workloads/swarm.yaml]
seeds: 1..40
set:
  - - "clients={ count: 20, rate: 20/s, read_after_write: 0%, timeout: 1s }"
    - "workload={ kind: register, keys: 2, mix: { read: 1, write: 4 } }"
  - - "clients={ count: 20, rate: 50/s, read_after_write: 0%, timeout: 1s }"
    - "workload={ kind: register, keys: 5, mix: { read: 1, write: 4 } }"
  - - "clients={ count: 20, rate: 50/s, read_after_write: 0%, timeout: 1s }"
    - "workload={ kind: register, keys: 5, mix: { read: 1, write: 1 } }"
  - - "clients={ count: 20, rate: 400/s, read_after_write: 0%, timeout: 1s }"
    - "workload={ kind: register, keys: 20, mix: { read: 1, write: 4 } }"
  - - "clients={ count: 20, rate: 100/s, read_after_write: 0%, timeout: 1s }"
    - "workload={ kind: register, keys: 10, mix: { read: 2, write: 1 } }"
  - - "clients={ count: 20, rate: 100/s, read_after_write: 50%, timeout: 1s }"
    - "workload={ kind: register, keys: 10, mix: { read: 1, write: 1 } }"
  - - "clients={ count: 20, rate: 200/s, read_after_write: 50%, timeout: 1s }"
    - "workload={ kind: register, keys: 20, mix: { read: 2, write: 1 } }"
  - - "clients={ count: 20, rate: 200/s, read_after_write: 95%, timeout: 1s }"
    - "workload={ kind: register, keys: 20, mix: { read: 2, write: 1 } }"
  - - "clients={ count: 20, rate: 400/s, read_after_write: 95%, timeout: 1s }"
    - "workload={ kind: register, keys: 50, mix: { read: 2, write: 1 } }"
  - - "clients={ count: 20, rate: 800/s, read_after_write: 95%, timeout: 1s }"
    - "workload={ kind: register, keys: 100, mix: { read: 2, write: 1 } }"
