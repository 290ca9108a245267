# The steps that use the binary, each command with the exit code that it must have.

step_gate() {
  needs build
  expect_run 0 "$out" "$faultline" run workloads/ci.yaml --seed 1
  expect 0 "$faultline" check "$out/latest" --certificate "$out/certificate"
  expect 0 "$faultline" verify "$out/certificate" "$out/latest/history.jsonl"
  expect 0 "$faultline" doctor --out "$out"
  expect 0 "$faultline" cleanup --out "$out"
  from_debian python3-yaml=6.0
  from_debian_unless curl curl
  from_debian_unless git git
  /usr/bin/python3 -B harness/tests/recipes/recipes.py "$faultline"
}

step_manual() { follow_manual; }

follow_manual() {
  needs systems build
  from_debian python3-yaml=6.0
  /usr/bin/python3 -B harness/tests/manual/examples.py "$faultline" "$@"
}

# The longest runs come first, so that none is left to run alone. docs/findings.md says what must be
# found in each system. `unprivileged` has more faults of clocks and disks.
step_verdicts() {
  needs systems build
  expect_runs 0 systems/{galera/durable,patroni/synchronous,mongodb/linearizable} \
    systems/{consul/linearizable,nomad/variables,valkey-cluster/wait} \
    systems/{etcd/{linearizable,late-writes,connections,damage},redis/{wait,stalled-master}} \
    systems/{postgres/{serializable,disk-errors},zookeeper/linearizable} \
    list-append clocks counter disk-damage
  # A run may miss its bug: all nodes may just have written their logs, for example.
  expect_violations <<'END'
zookeeper/power-loss         1  nodes-alive: .*(terminated unexpectedly|did not start again)
patroni/asynchronous         1  set-full: element … is lost
galera/lost-commits         10  set-full: element … is lost
galera/stale-reads          10  linearizable: stale read
mongodb/local-reads          1  linearizable: stale read
nats/power-loss              1  linearizable: stale read
etcd/serializable            1  linearizable: stale read
postgres/ids                10  unique-ids: identifier … was generated twice
postgres/phantoms            1  serializable: … (no serial order explains|transactions missed each other)
postgres/read-committed      1  strict-serializable: (lost-update|G-single)
postgres/repeatable-read     1  strict-serializable: … transactions missed each other
redis/acknowledged           1  set-full: element … is lost
redis/replica-reads          1  linearizable: stale read
redis/power-loss-everysec    1  set-full: element … is lost
valkey-cluster/acknowledged  1  set-full: element … is lost
zookeeper/stale-reads        1  linearizable: stale read
consul/stale                 1  linearizable: stale read
toy-js/stale-reads           1  linearizable: stale read
END
  # Alone, because a slow host excuses different digests.
  expect_violations <<<'etcd/defragment-3.5.1 10 state-digests: … have different states'
  # As root in Docker, which needs a user namespace too, and PostgreSQL's own user in there.
  local restricted=()
  [ "$(id -u)" != 0 ] || restricted=(setpriv "--bounding-set=-sys_admin,-net_admin" --inh-caps=-all)
  expect_run 0 "$out" "${restricted[@]}" "$faultline" run workloads/systems/postgres/phantoms.yaml \
    --seed 1 --quiet --set system.with.isolation=serializable --set system.links=switch
  # Alone, because one power failure follows another within 1.5 s.
  local always=("$faultline" run workloads/systems/redis/power-loss-always.yaml --seed 1 --quiet)
  expect_run 0 "$out" "${always[@]}"
  expect_run 0 "$out" "${always[@]}" --set system.version=valkey
}

# Kafka's own log segments must have as many duplicates as the run reports.
step_kafka() {
  needs systems build
  install_kafka
  expect_run 1 "$out/kafka" "$faultline" run workloads/systems/kafka/retries.yaml --seed 1 \
    --set "system.with.home=$kafka"
  local run=$out/kafka/latest reported
  reported=$(grep -oP '"duplicate": ?\K[1-9]\d*' "$run/verdict.json")
  harness/tests/findings/kafka_segments.py "$kafka" "$run" | grep -F " 0 lost, $reported duplicated"
}

# Two minutes; docs/detection.md has the command for all planted bugs.
step_planted() {
  needs browser build
  local audited=applied-index-not-atomic,bit-flip-accepted,conflict-tail-kept,follower-read-on-timeout
  audited+=,fsync-error-ignored,term-and-vote-split,term-regresses,torn-tail-fatal
  expect 0 "$faultline" audit workloads/audit.yaml --kind recipe --bugs "$audited" --seeds 1..3 \
    --until-found --jobs 2 --out "$out/audit"
  expect_run 1 "$out" "$faultline" run workloads/planted/retry-applied-twice.yaml \
    --plant retry-applied-twice --seed 1
  xmllint --noout "$out/junit.xml" \
    --schema target/browser/node_modules/mocha-junit-reporter/test/resources/jenkins-junit.xsd
  expect 1 "$faultline" check "$out/latest" --certificate "$out/certificate"
  expect 0 "$faultline" verify "$out/certificate" "$out/latest/history.jsonl"
}

step_unprivileged() {
  if [ "$(id -u)" != 0 ] || ! command -v setpriv >/dev/null; then
    skip "needs root and setpriv"
    return
  fi
  needs systems build
  local place=$out/unprivileged runs=$out/unprivileged/runs
  mkdir "$place"
  cp -r "$faultline" workloads/{ci,slow-clock,power-loss,disk-errors}.yaml workloads/systems "$place"
  chmod -R a+rX "$place"
  mkdir -m 777 "$runs"
  # With a device for file systems in user space that everybody may open, whatever the machine has.
  # shellcheck disable=SC2016
  local as_nobody=(unshare --mount sh -euc 'mount -t tmpfs none /mnt; mknod -m 666 /mnt/fuse c 10 229
    mount --bind /mnt/fuse /dev/fuse; exec setpriv --reuid=65534 --regid=65534 --clear-groups "$0" "$@"'
    "$place/faultline")
  expect 0 "${as_nobody[@]}" doctor --out "$runs"
  expect_run 0 "$runs" "${as_nobody[@]}" run "$place/ci.yaml" --seed 2
  expect_run 0 "$runs" "${as_nobody[@]}" run "$place/systems/etcd/linearizable.yaml" --seed 2
  expect_run 1 "$runs" "${as_nobody[@]}" run "$place/slow-clock.yaml" --seed 2
  expect_run 0 "$runs" "${as_nobody[@]}" run "$place/"{power-loss,disk-errors}.yaml --seed 2
  # Root without capabilities, as with `docker run --cap-drop ALL`, cannot become PostgreSQL's user.
  expect 4 setpriv --bounding-set=-all --inh-caps=-all "$faultline" run \
    "$place/systems/postgres/phantoms.yaml" --out "$place/refused"
  grep -qF 'in Docker with --user' "$place/refused/junit.xml" || fail "the report names no remedy"
  # Without this capability, as by default in Docker, it cannot trace the processes of that user.
  expect 4 setpriv --bounding-set=-sys_ptrace --inh-caps=-all "$faultline" run \
    "$place/systems/postgres/clocks.yaml" --out "$place/untraced"
  grep -qF 'in Docker with --user' "$place/untraced/junit.xml" || fail "the report names no remedy"
  expect 0 "${as_nobody[@]}" cleanup --out "$runs"
  rm -rf "$place"
}

step_transparency() {
  needs systems build suites
  PATH=$systems/suites/bin:$PATH harness/tests/transparency/compare.py --quick "$faultline"
}

step_kubernetes() {
  if [ "$(id -u)" != 0 ]; then
    skip "needs root"
    return
  fi
  needs build
  install_kubernetes
  PATH=$systems:$PATH without_skips harness/tests/kubernetes/run.sh "$faultline"
}

step_installed() {
  needs packages
  # Away from the repository, so that the workload comes from the binary.
  expect_run 0 "$out" env --chdir="$out" "$PWD/target/installed/bin/faultline" run quickstart --seed 6
}

step_empty_root() {
  if [ "$(id -u)" != 0 ]; then
    skip "needs root"
    return
  fi
  needs static
  local empty=$out/root
  mkdir "$empty"
  cp -r "$static" harness/tests/samples/run-v1 "$empty"
  expect 0 chroot "$empty" /faultline check /run-v1/pass
  expect 1 chroot "$empty" /faultline check /run-v1/violation
  # A run needs /proc and three devices. Its output directory has the same path inside and outside.
  mkdir -p "$empty"/{proc,dev} "$empty$out/static-runs"
  touch "$empty"/dev/{null,random,urandom}
  # shellcheck disable=SC2016
  expect_run 0 "$out/static-runs" unshare --mount sh -euc 'mount -t proc none "$0/proc"
    for path in /dev/null /dev/random /dev/urandom "$2"; do mount --bind "$path" "$0$path"; done
    exec chroot "$0" /faultline run quickstart --seed 6 "$@"' "$empty"
}

# expect CODE COMMAND...
expect() {
  local code=0
  "${@:2}" || code=$?
  [ $code = "$1" ] || fail "expected exit code $1, got $code: ${*:2}"
}

# expect_run CODE DIRECTORY COMMAND...
# For `faultline run`, which gets the directory as `--out`. A run that a slow host left unknown says
# nothing about the product, so it is repeated, at most twice. No other result is.
expect_run() {
  local attempt code start=$2/attempt-started
  mkdir -p "$2"
  for attempt in 1 2 3; do
    code=0
    touch "$start"
    "${@:3}" --out "$2" || code=$?
    if [ $code != 3 ] || [ $attempt = 3 ] || ! was_host_slow "$2" "$start"; then break; fi
    echo "REPEATING ($attempt of 2), because a slow host left the verdict unknown: ${*:3}" >&2
  done
  [ $code = "$1" ] || fail "expected exit code $1, got $code: ${*:3}"
}

# was_host_slow DIRECTORY FILE: asks about the runs that have ended since the file was touched.
was_host_slow() {
  find "$1" -mindepth 2 -maxdepth 2 -name verdict.json -newer "$2" -print0 | xargs -0 .ci/slow-host
}

# expect_runs CODE WORKLOAD...
# Three at a time. Each run is removed at once, because the data of the nodes would add up to 4 GB.
expect_runs() {
  export -f expect_run was_host_slow fail
  # shellcheck disable=SC2016
  printf '%s\n' "${@:2}" | xargs -P 3 -I '{}' bash -euc \
    'expect_run "$0" "$2/$$" "$1" run "workloads/{}.yaml" --seed 1 --quiet; rm -rf "$2/$$"' \
    "$1" "$faultline" "$out"
}

# Reads lines of a workload, the seeds that it may take, and the beginning of a fingerprint. An exit
# code alone would accept any violation, such as a crash in place of a stale read.
expect_violations() {
  export -f expect_violation expect fail
  # shellcheck disable=SC2016
  faultline=$faultline out=$out xargs -d '\n' -P 3 -n 1 bash -euc 'expect_violation "$0"'
}

# Only the first violation of a key is explained. If that lies among concurrent operations, its kind
# is the general "impossible result", which says nothing about the expected one. Such a run is
# repeated, at most twice.
expect_violation() {
  local workload seeds fingerprint found
  read -r workload seeds fingerprint <<<"$1"
  for _ in 1 2 3; do
    expect 1 "$faultline" campaign "workloads/systems/$workload.yaml" --seeds "1..$seeds" --jobs 1 \
      --until-failure --out "$out/$$"
    found=$(grep -o '"violations":.*' "$out/$$/trials.jsonl")
    rm -rf "${out:?}/$$"
    if grep -qE "\"$fingerprint" <<<"$found"; then return; fi
    grep -qF '"violations":["linearizable: impossible result"]' <<<"$found" || break
    echo "REPEATING, because the violation has no specific kind: $workload" >&2
  done
  fail "$workload has no violation '$fingerprint': $found"
}
