#!/bin/sh
# One night of a campaign on Slurm. Start it from cron, in a directory that all machines share:
#
#   slurm-nightly.sh workloads --label "$(git rev-parse --short HEAD)"
#
# It waits for the jobs, writes nights/<time>/report.html, and exits with the verdict. known.txt
# lists the failures to tolerate. SHARDS and SEEDS set the size of the campaign.
set -eu
night=$(date -u +%y%m%d%H%M%S)
first=${night}000
export FAULTLINE_SHARDS="${SHARDS:-50}" RESULTS="results/$night"
mkdir -p "$RESULTS"
touch known.txt

# The merge decides, because only it notices a shard that never ran.
sbatch --wait --array="0-$((FAULTLINE_SHARDS - 1))" --output="$RESULTS/slurm-%a.out" \
  "$(dirname "$0")/slurm.sh" "$@" --seeds "$first..$((first + ${SEEDS:-1000} - 1))" \
  --allow-known known.txt || :
exec faultline merge "$RESULTS"/part-* --out "nights/$night" --earlier nights \
  --allow-known known.txt
