#!/bin/bash
# What run.sh executes in the guest, as an ordinary user.
failed=0

# expect CODE WORDS ARGUMENTS...
expect() {
  faultline "${@:3}" >output 2>&1
  if [ $? = "$1" ] && grep -qF -- "$2" output; then
    echo "ok: ${*:3}"
  else
    cat output
    echo "FAILED: ${*:3}"
    failed=1
  fi
}

# redis APPENDFSYNC FAULT
redis() {
  cat >redis.yaml <<END
node:
  program: redis-server
  arguments: [--dir, "{{ node.data }}", --appendonly, "yes", --appendfsync, "$1",
              --protected-mode, "no"]
ready: { tcp: { port: 6379 } }
leader: none
tmp: per-node
clients: { set-full: { redis: { port: 6379 } } }
END
  cat >"${2%%:*}.yaml" <<END
system: { file: redis.yaml, nodes: 1 }
clients: { count: 4, rate: 50/s }
workload: { kind: set-full, keys: 1, mix: { add: 1 } }
duration: 4s
faults: [{ at: 1s, for: 500ms, all_of: [$2] }]
END
}

uname -mr
expect 3 "not supported on aarch64" doctor --json
expect 4 "not supported on aarch64" run clocks
expect 0 PASS run quickstart --seed 6 --set clients.rate=50/s # 800/s take too long to emulate
redis always "partition: { isolate: n1, clients: true }"
expect 0 PASS run partition.yaml --seed 1
redis always "disk: { node: n1, on: fsync, error: EIO }"
expect 0 PASS run disk.yaml --seed 1
redis always "power_loss: { node: n1 }"
expect 0 PASS run power_loss.yaml --seed 1
redis no "power_loss: { node: n1 }"
expect 1 "lost acknowledged writes" run power_loss.yaml --seed 1
for run in samples/*/{*pass,cas-*}/; do expect 0 "" check "$run"; done
for run in samples/*/*violation/; do expect 1 "" check "$run"; done
for run in samples/*/{undecided,interrupted}/; do expect 3 "" check "$run"; done
for proof in samples/*/{pass,violation}.json; do expect 0 valid verify "$proof" "${proof%.*}"; done
exit $failed
