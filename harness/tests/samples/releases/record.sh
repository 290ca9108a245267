#!/usr/bin/env bash
# record.sh FAULTLINE COMMIT: lets a released binary store one sample of everything in
# COMMIT.tar.gz, and replaces manual.tar.gz with the manual, workloads and flags of that commit.
#
# Run it as `unshare --map-root-user --uts record.sh …`. It names the host `example`, and works in
# /tmp/faultline, so that the samples say nothing about your machine.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
commit=$2
hostname example
mkdir /tmp/faultline /tmp/faultline/{bin,manual,"$commit"}
cp "$1" /tmp/faultline/bin/faultline
export PATH=/tmp/faultline/bin:/usr/bin:/bin HOME=/tmp/faultline
cp -r "$here/inputs" /tmp/faultline/inputs
cd /tmp/faultline/inputs
samples=../$commit

# keep NAME EXIT_CODE COMMAND...: tries seeds until a run has that exit code.
keep() {
  for seed in $(seq 30); do
    local code=0
    "${@:3:2}" --seed "$seed" "${@:5}" >/dev/null 2>&1 || code=$?
    if [ $code = "$2" ]; then
      cp -rL runs/latest "$samples/$1"
      return
    fi
  done
  echo "no run for $1" >&2
  exit 1
}

# Runs a command, and presses Ctrl-C once its fault has begun.
interrupted() {
  rm -f runs/latest
  env --default-signal=INT "$@" &
  until grep -qs start-partition runs/latest/history.jsonl; do sleep 0.05; done
  kill -INT $!
  wait $!
}
faultline_interrupted() { interrupted faultline "$@"; }

keep pass 0 faultline run small.yaml
keep violation 1 faultline run small.yaml --plant local-leader-read
keep undecided 3 faultline run small.yaml --set expect.ok.read=1000
keep interrupted 3 faultline_interrupted run small.yaml --duration 5s
keep simulated 0 faultline simulate small.yaml
keep cas-mismatch 0 faultline run cas.yaml
keep commands-violation 1 faultline run commands.yaml
keep with-pass 0 faultline with server.yaml --nodes 1 --prepare-for none -- sh test.sh pause
faultline check "$samples/pass" --certificate "$samples/pass.json"
faultline check "$samples/violation" --certificate "$samples/violation.json" || [ $? = 1 ]
faultline campaign small.yaml --simulate --seeds 1..4 --plant ack-before-commit --out campaign ||
  [ $? = 1 ]
faultline search register.yaml --seed 1 --time 90s --jobs 1 --out store || [ $? = 1 ]
mv campaign store "$samples"

# No test reads these, and they are most of the bytes.
find "$samples" \( -name data -o -name certs -o -name report.html \) -prune -exec rm -r {} +
"$here/pack.sh" "$here/$commit.tar.gz" -C .. "$commit"

# Prints a line with the flags of a command, and one for each command below it.
flags() {
  local help
  help=$(faultline help "$@")
  echo "$@" $(grep -oP '^  (-\w, |    )\K--[\w-]+' <<<"$help")
  for name in $(sed -n '/^Commands:/,/^$/s/^  \([a-z-]\+\) .*/\1/p' <<<"$help"); do
    [ "$name" = help ] || flags "$@" "$name"
  done
}

cd ../manual
git -C "$here/../../../.." archive "$commit" README.md ':(glob)docs/*.md' workloads | tar x
for name in $(faultline --help | grep -oP '^  \K(?!faultline|help)[a-z-]+(?=  )'); do
  flags "$name"
done >flags.txt
"$here/pack.sh" "$here/manual.tar.gz" README.md docs flags.txt workloads
rm -r /tmp/faultline
