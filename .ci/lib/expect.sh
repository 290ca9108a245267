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
