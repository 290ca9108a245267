# docs/scale/kubernetes.yaml, scaled down. Pods are deleted and evicted, and no run may be lost.

shards=2
seeds=8
night=20270104 # `date` gets it as its format, so that midnight changes nothing

test_campaign() {
  mkdir -m 777 results
  kubectl apply -f "$here/volume.yaml"
  manifest | kubectl apply -f -
  kubectl create job faultline-campaign --from=cronjob/faultline-campaign
  interrupt 0 delete_pod
  interrupt 1 evict_pod
  wait_until has_job_ended faultline-campaign
  has job/faultline-campaign .status.completedIndexes 0,1 || fail "a shard did not complete"
  has job/faultline-campaign .status.failed 1 || fail "only the deleted pod must count as failed"
  [ "$(kubectl get pods --field-selector status.phase=Succeeded -o name | wc -l)" = $shards ] ||
    fail "a shard had ended before it was interrupted"
  kubectl create job faultline-report --from=cronjob/faultline-report
  wait_until has_job_ended faultline-report
  has job/faultline-report .status.succeeded 1 || fail "the merged campaign did not pass"
  local whole=results/nights/$night
  [ "$(runs_in $whole)" = $seeds ] || fail "the merged campaign has $(runs_in $whole) of $seeds runs"
  grep -q "No earlier results" $whole/report.html || fail "the page has no comparison"
  say "the campaign survived a deleted and an evicted pod"
}

manifest() {
  sed -e "s/\b50\b/$shards/; s/}999/}00$((seeds - 1))/; s/--jobs 2/--jobs 1/; s/%Y%m%d/$night/" \
    -e 's/^  schedule:/  suspend: true\n&/; s/Policy: Always/Policy: Never/' \
    -e 's/cpu: "2"/cpu: 500m/' "$repository/docs/scale/kubernetes.yaml"
}

# interrupt INDEX FUNCTION: calls it with the shard's pod, once that has finished a run.
interrupt() {
  local pod
  wait_until has_runs "results/shards/$night/part-$1"
  pod=$(kubectl get pods -l "batch.kubernetes.io/job-completion-index=$1" -o name)
  "$2" "${pod#pod/}"
}

delete_pod() { kubectl delete pod "$1" --wait=false; }

evict_pod() {
  jq -n --arg name "$1" '{apiVersion: "policy/v1", kind: "Eviction", metadata: {$name}}' |
    kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f - >/dev/null
}

has_job_ended() {
  kubectl get "job/$1" -o 'jsonpath={.status.conditions[*].type}' |
    grep -Ew 'Complete|Failed'
}

has_runs() { [ "$(runs_in "$1")" -gt 0 ]; }

runs_in() { grep -c '^{"trial"' "$1/trials.jsonl"; }
