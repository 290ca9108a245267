#!/bin/sh
# A campaign as an array of 50 jobs: sbatch slurm.sh workloads --seeds 1..1000
# Task 7 alone, once more: FAULTLINE_SHARDS=50 sbatch --array=7 slurm.sh workloads --seeds 1..1000
# Afterwards: faultline merge results/part-* --out whole
# slurm-nightly.sh does all of that, with new seeds each night.
#SBATCH --job-name=faultline
#SBATCH --array=0-49
#SBATCH --cpus-per-task=2
#SBATCH --requeue
exec faultline campaign "$@" --shard auto --resume "${RESULTS:-results}/part-$SLURM_ARRAY_TASK_ID"
