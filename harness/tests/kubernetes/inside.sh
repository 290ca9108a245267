# PID 1 of the namespaces that run.sh makes: starts the cluster and runs the tests.
set -euo pipefail
[ $$ = 1 ] || { echo "start run.sh instead" >&2 && exit 2; }
here=$(dirname "$(realpath "$0")")
repository=$(realpath "$here/../../..")
faultline=$1
work=/run/test

source "$here/isolation.sh"
source "$here/images.sh"
source "$here/cluster.sh"
source "$here/campaign.sh"
source "$here/hooks.sh"

say() { printf '%4d s  %s\n' $SECONDS "$*"; }

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# wait_until COMMAND...: the limit is generous, because the machine may be busy.
wait_until() {
  local deadline=$((SECONDS + 300))
  until "$@" >"$work/last-attempt" 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "timeout: $*: $(cat "$work/last-attempt")"
    sleep 0.5
  done
}

# has RESOURCE JSONPATH VALUE
has() { [ "$(kubectl get "$1" -o "jsonpath={$2}")" = "$3" ]; }

# The files of the cluster end with its namespaces, but /tmp is that of the host.
keep_runs() {
  local kept
  kept=$(mktemp -d)
  # Each exists only if its test has begun.
  cp -r "$work/results" "$kept" || :
  kubectl --request-timeout=10s exec faultline -- tar c runs >"$kept/runs.tar" || :
  echo "the runs are kept in $kept"
}

show_state() {
  tail -n 8 "$work"/logs/* /var/log/pods/*/*/*.log | cut -c-300
  kubectl --request-timeout=10s get pods,jobs,events
}

isolate
mkdir -p "$work/logs"
cd "$work"
trap '[ $? = 0 ] || { keep_runs; show_state; } >&2' EXIT
start_cluster
for name in "${@:2}"; do "test_$name"; done
say "passed: ${*:2}"
