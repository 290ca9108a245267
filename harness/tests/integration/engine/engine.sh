#!/bin/bash
# A private Docker engine for tests, in network, mount, PID and cgroup namespaces of its own. It has
# no route to the outside, and keeps its images in memory. Needs root.
#
#   engine.sh start DIR             prints `ready`, and runs until its input closes
#   engine.sh enter DIR COMMAND...  runs a command where the engine's networks and ports are
#
# From outside, DOCKER_HOST=unix://DIR/docker.sock reaches it too.
set -euo pipefail
dir=$(realpath "$2")
PATH=$PATH:/usr/sbin:/sbin

# Stays outside the namespaces to clean up. The input also closes when a test is killed.
start() {
  local hierarchy
  hierarchy=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)
  cgroup=$(mktemp -d "$hierarchy$(sed -n 's/^0:://p' /proc/self/cgroup)/faultline-engine.XXXXXX")
  trap stop EXIT
  (
    echo $BASHPID >"$cgroup/cgroup.procs"
    exec unshare --net --mount --pid --cgroup --uts --ipc --kill-child --mount-proc "$0" init "$dir"
  ) <&0 &
  echo $! >"$dir/engine.pid"
  wait
}

stop() {
  echo 1 >"$cgroup/cgroup.kill" # reaches paused containers too
  while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.05; done
  find "$cgroup" -depth -type d -delete
  rm -f "$dir"/{docker.sock,engine.pid}
}

# The first process of the namespaces. All others end with it.
init() {
  hide_host
  ip link set lo up
  dockerd --host "unix://$dir/docker.sock" --data-root /run/data >"$dir/engine.log" 2>&1 &
  until DOCKER_HOST=unix://$dir/docker.sock HOME=/run/home docker version &>/dev/null; do
    kill -0 $! 2>/dev/null || { cat "$dir/engine.log" >&2 && exit 1; }
    sleep 0.1
  done
  echo ready
  cat >/dev/null
}

# Hides the host's engine, cgroups and settings, and catches what the engine writes.
hide_host() {
  local path layers
  mount -t tmpfs -o mode=755 tmpfs /run
  mount -t sysfs sysfs /sys
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  for path in /etc /opt; do
    mkdir -p /run/{upper,work}$path
    layers=lowerdir=$path,upperdir=/run/upper$path,workdir=/run/work$path
    mount -t overlay -o "$layers" overlay $path
  done
  rm -rf /etc/{docker,ssh,resolv.conf}
  echo 'nameserver 127.0.0.1' >/etc/resolv.conf
  # ssh takes the home directory from here.
  sed -i -E 's|^(root:([^:]*:){4})[^:]*|\1/run/home|' /etc/passwd
  mkdir -p /run/home/.docker/cli-plugins
  if path=$(command -v docker-compose); then ln -s "$path" /run/home/.docker/cli-plugins; fi
}

enter() {
  local pid
  pid=$(<"$dir/engine.pid")
  exec nsenter --target "$pid" --net --mount --uts --ipc --pid="/proc/$pid/ns/pid_for_children" \
    --wdns="$PWD" env -i PATH="$PATH" HOME=/run/home DOCKER_HOST="unix://$dir/docker.sock" "$@"
}

case $1/$$ in
  start/* | enter/* | init/1) "$1" "${@:3}" ;;
  *) echo "usage: engine.sh start DIR | enter DIR COMMAND..." >&2 && exit 2 ;;
esac
