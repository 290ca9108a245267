#!/usr/bin/env bash
# Tests the manual's Kubernetes examples on a real one-node cluster. As root:
#
#   harness/tests/kubernetes/run.sh FAULTLINE [TEST...]
#
# The tests are `campaign` and `hooks`; the default is both. .ci/systems/kubernetes installs
# the programs. The cluster has its own namespaces, no route to the outside, and its files in memory.
# Only its cgroups are visible on the host, and they are removed even if this script is killed.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
faultline=$(realpath "${1:?usage: run.sh FAULTLINE [TEST...]}")
tests=("${@:2}")
[ ${#tests[@]} != 0 ] || tests=(campaign hooks)

skip_without() {
  echo "skipped: the Kubernetes tests need $1" >&2
  [ -z "${FAULTLINE_REQUIRE_SYSTEMS-}" ] || exit 1
  exit 0
}

[ "$(id -u)" = 0 ] || skip_without root
for program in kube-{apiserver,controller-manager,scheduler} kubelet kubectl coredns etcd \
  containerd ctr runc /usr/lib/cni/bridge busybox fuser xtables-nft-multi ip jq openssl; do
  command -v "$program" >/dev/null || skip_without "$program"
done
# With v2, a cgroup that has processes, such as the caller's, cannot delegate its controllers.
[ -e /sys/fs/cgroup/memory/tasks ] || skip_without "cgroup v1"

# Below the caller's cgroups, so that its limits apply to the cluster.
cgroups=()
while IFS=: read -r _ controllers path; do
  hierarchy=${controllers#name=}
  hierarchy=/sys/fs/cgroup/${hierarchy:-unified}
  if [ -d "$hierarchy" ]; then cgroups+=("$hierarchy${path%/}/faultline-kubernetes-$$"); fi
done </proc/self/cgroup

# Its input ends when this script and the cluster have ended. Signals to our group do not reach it.
remove_cgroups() {
  local cgroup
  read -r || :
  for cgroup; do
    for _ in $(seq 300); do
      [ -d "$cgroup" ] || continue 2
      find "$cgroup" -depth -type d -delete 2>/dev/null || sleep 0.2 # busy until all have exited
    done
    echo "could not remove $cgroup" >&2
  done
}
exec {alive}> >(exec setsid bash -c "$(declare -f remove_cgroups)"'; remove_cgroups "$@"' - \
  "${cgroups[@]}")
remover=$!

enter_cgroups() {
  local cgroup file
  for cgroup in "${cgroups[@]}"; do
    mkdir "$cgroup"
    for file in cpuset.{cpus,mems}; do
      if [ -e "$cgroup/$file" ]; then cat "$cgroup/../$file" >"$cgroup/$file"; fi
    done
    echo $BASHPID >"$cgroup/cgroup.procs"
  done
}

# The kernel kills `unshare` when this script ends, then PID 1 inside, and with it all the rest.
(
  enter_cgroups
  exec setpriv --pdeathsig KILL unshare --net --mount --pid --uts --ipc --cgroup --kill-child \
    --mount-proc bash "$here/inside.sh" "$faultline" "${tests[@]}"
) &
code=0
wait $! || code=$?
exec {alive}>&-
wait $remover
exit $code
