#!/usr/bin/env bash
# Runs the recipes on a real Slurm: `harness/tests/slurm/run.sh FAULTLINE [COPY]`, as root. The
# controller and the daemon listen on loopback and end with this script. First jobs are killed while
# they work, and no trial may be lost. Then five nights are played, whose pages are copied to COPY.
# Needs the Debian package `slurm-wlm`.
set -euo pipefail
faultline=$(realpath "$1")
root=$(realpath "$(dirname "$0")/../../..")
copy=${2:+$(realpath "$2")}
place=$(mktemp -d)
host=$(hostname -s)
cat >"$place/slurm.conf" <<END
ClusterName=faultline
SlurmctldHost=$host(127.0.0.1)
SlurmctldPort=16817
SlurmdPort=16818
SlurmUser=root
AuthType=auth/none
CredType=cred/none
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
JobAcctGatherType=jobacct_gather/none
MpiDefault=none
ReturnToService=2
StateSaveLocation=$place/state
SlurmdSpoolDir=$place/spool
SlurmctldPidFile=$place/slurmctld.pid
SlurmdPidFile=$place/slurmd.pid
NodeName=$host NodeAddr=127.0.0.1 CPUs=$(nproc)
PartitionName=all Nodes=ALL Default=YES
END
export SLURM_CONF=$place/slurm.conf PATH="$(dirname "$faultline"):$PATH"
mkdir "$place/state" "$place/spool"
slurmctld -D -f "$SLURM_CONF" >"$place/slurmctld.log" 2>&1 &
controller=$!
slurmd -D -f "$SLURM_CONF" >"$place/slurmd.log" 2>&1 &
daemon=$!
trap 'scancel --user=root 2>/dev/null || :; kill $daemon $controller; wait; rm -rf "$place"' EXIT
for _ in $(seq 100); do
  [ "$(sinfo --noheader --format=%T 2>/dev/null)" = idle ] && break
  sleep 0.2
done

seeds=24
cd "$place"
job=$(sbatch --parsable --array=0-3 --cpus-per-task=1 "$root/docs/scale/slurm.sh" \
  "$root/workloads/quickstart.yaml" --simulate --seeds 1..$seeds)
trials() { cat results/part-"$1"/trials.jsonl 2>/dev/null | grep -c '^{"trial"' || :; }
killed=0
for part in 0 1 2 3; do # Two run at a time, and the others after them.
  until [ "$(trials $part)" -ge 1 ]; do sleep 0.1; done
  if [ "$(trials $part)" -lt $((seeds / 4)) ]; then
    scontrol requeue "${job}_$part" && killed=$((killed + 1))
  fi
done
while [ -n "$(squeue --noheader)" ]; do
  # A job that was killed is held for two minutes before it may start again.
  for part in 0 1 2 3; do scontrol update JobId="${job}_$part" StartTime=now 2>/dev/null || :; done
  sleep 1
done
"$faultline" merge results/part-* --out whole
whole=$(grep -c '^{"trial"' whole/trials.jsonl)
echo "$killed of 4 jobs killed at work; $whole of $seeds trials in the merged campaign"
[ "$killed" -gt 0 ]
[ "$whole" -eq $seeds ]

mkdir nightly && cd nightly
cp "$root"/harness/tests/crashes/{system,workload}.yaml .

# night LABEL BUGS EXIT_CODE TEXT...: the page must have each text.
night() {
  local code=0 text page
  sed "s/^BUGS = .*/BUGS = '$2'/" "$root/harness/tests/crashes/server.py" >server.py
  SHARDS=4 SEEDS=12 "$root/docs/scale/slurm-nightly.sh" workload.yaml --label "$1" || code=$?
  page=$(printf '%s\n' nights/*/report.html | tail -n 1)
  [ -z "$copy" ] || cp -r nights "$copy"
  [ $code = "$3" ] || { echo "$1: exit code $code, and not $3" && exit 1; }
  for text in "${@:4}"; do
    grep -qF "$text" "$page" || { echo "$1: $page lacks '$text'" && exit 1; }
  done
}

lose_shard() {
  until scancel "$(squeue --noheader --format=%F | head -n 1)_3" 2>/dev/null; do sleep 0.2; done
}

night good "" 0 "12 passed" "no failures"
night crash append 1 "6 with a violation" "1 earlier result: 1 new"
lose_shard &
night crash append 1 "No results of shard 4/4" "2 earlier results: 1 known"
grep -ohm 1 'nodes-alive: [^"]*' nights/*/campaign.json | sort -u >known.txt
night second-crash "append compact" 1 "6 with a known violation" "3 earlier results: 1 new, 1 known"
night fixed "" 0 "12 passed" "4 earlier results: 2 gone"
echo "all five nights have the right exit code and page"
