# Runs Faultline, and fails unless it gives the expected result.

export repeat_unknown=$PWD/harness/tests/support/repeat-unknown

# expect CODE COMMAND...
expect() {
  local code=0
  "${@:2}" || code=$?
  [ $code = "$1" ] || fail "expected exit code $1, got $code: ${*:2}"
}

# expect_run CODE DIRECTORY COMMAND...
# For `faultline run`, which gets the directory as `--out`.
expect_run() {
  mkdir -p "$2"
  expect "$1" "$repeat_unknown" "${@:3}" --out "$2"
}

# expect_runs CODE WORKLOAD...
# Three at a time. A run that ends as expected is removed at once, or they would add up to 4 GB.
expect_runs() {
  export -f expect_run expect fail
  # shellcheck disable=SC2016
  printf '%s\n' "${@:2}" | xargs -P 3 -I '{}' bash -euc \
    'expect_run "$0" "$2/$$" "$1" run "workloads/{}.yaml" --seed 1 --quiet; rm -rf "$2/$$"' \
    "$1" "$faultline" "$out"
}

# Reads lines of a workload, the seeds that it may take, a check and a pattern for its violation. An
# exit code alone would accept any violation, such as a crash in place of a stale read.
expect_violations() {
  export -f expect_violation fail
  # shellcheck disable=SC2016
  faultline=$faultline out=$out xargs -d '\n' -P 3 -n 1 bash -euc 'expect_violation "$0"'
}

# Not a campaign, which would remove a run that passes although it should fail.
expect_violation() {
  local workload seeds check pattern seed code found
  read -r workload seeds check pattern <<<"$1"
  for seed in $(seq "$seeds"); do
    code=0
    harness/tests/support/repeat-unknown "$faultline" run "workloads/systems/$workload.yaml" \
      --seed "$seed" --quiet --out "$out/$$" || code=$?
    # Only a pass or an unknown verdict is a miss. An error must not be hidden by the next seed.
    [[ $code = [03] ]] || break
  done
  [ $code = 1 ] || fail "$workload: expected exit code 1, got $code in $out/$$"
  found=$(jq -r '.checks[] | "\(.name): \(.violations[]?.summary)"' "$out/$$/latest/verdict.json")
  grep -qE "^$check .*$pattern" <<<"$found" ||
    fail "$workload has no violation '$check $pattern' in $out/$$: $found"
  rm -rf "${out:?}/$$"
}
