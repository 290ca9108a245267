# The Kubernetes section of docs/running-cluster.md.

test_hooks() {
  deploy_etcd
  deploy_faultline
  expect_pass 'partition: { isolate: db-0 }'
  expect_pass 'pause: { node: db-1 }'
  expect_pass 'kill: { node: db-2 }'
  has pod/db-2 '.status.containerStatuses[?(@.name=="db")].lastState.terminated.exitCode' 137 ||
    fail "db-2 did not die of SIGKILL"
  expect_pass 'terminate: { node: db-1 }'
  expect_run 1 '^FAIL  linearizable' 'partition: { isolate: db-2 }' \
    --set system.with.serializable=true --set duration=7s --set faults.0.for=6500ms
}

deploy_etcd() {
  mkdir -m 777 data
  example sidecar.yaml >sidecar.yaml
  kubectl apply -f "$here/etcd.yaml"
  kubectl patch statefulset db --patch-file sidecar.yaml
  kubectl scale statefulset db --replicas=3
}

deploy_faultline() {
  example faultline.yaml | kubectl apply -f -
  mkdir test
  example system.yaml | awk '/^[a-z]/ { skip = /^(nodes|hooks):/ } !skip' >test/system.yaml
  example system-kubernetes.yaml >>test/system.yaml
  wait_until has pod/faultline .status.phase Running
  wait_until has statefulset/db .status.readyReplicas 3
}

# example NAME: prints the block of the manual that begins with that name.
example() {
  sed -n "/^# $1\$/,/^\`\`\`/p" "$repository/docs/running-cluster.md" | grep -v '^```' ||
    fail "docs/running-cluster.md has no block $1"
}

expect_pass() { expect_run 0 '1 fault with effect' "$1"; }

# expect_run EXIT_CODE PATTERN FAULT [ARGUMENT...]
expect_run() {
  local code=0
  sed "s/FAULT/$3/" "$here/one-fault.yaml" >test/workload.yaml
  kubectl cp test faultline:/tmp
  "$here/../support/repeat-unknown" kubectl exec faultline -- \
    faultline run test/workload.yaml --trust --seed 1 "${@:4}" >output 2>&1 || code=$?
  if [ $code != "$1" ] || ! grep -q "$2" output; then
    fail "$3: expected exit code $1 and '$2', got $code: $(cat output)"
  fi
  say "$3: exit code $code"
}
