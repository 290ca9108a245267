#!/bin/bash
# record.sh FAULTLINE COMMIT: lets a released binary write the data that the tests open.
#
# COMMIT.tar.gz has:
#   alone     a node with certificates; its last entries follow its snapshot
#   member    a node of a cluster whose clients had sessions
#   */digest  the last entry and the state after it, from the trace of the node
set -eu
faultline=$(realpath "$1"); commit=$2; here=$(realpath "$(dirname "$0")"); cd "$(mktemp -d)"
out=samples

keep() { # keep DATA TRACE NAME
  mkdir -p "$out/$3/data"; cp "$1"/* "$out/$3/data/"
  zcat -f "$2" | grep state_digest | tail -1 |
    sed -E 's/.*"index":([0-9]+).*"state":"([^"]+)".*/\1 \2/' > "$out/$3/digest"
}

"$faultline" certs --days 36500 certs n1 n2 client
nodes=n1=127.0.0.1:47391,n2=127.0.0.1:47392
kv() { "$faultline" kv --certs certs --nodes "$nodes" "$@" > answer; }
start() { # start NODE PORT INCARNATION
  "$faultline" node --id "$1" --listen "127.0.0.1:$2" --peers $nodes --members n1 --certs certs \
    --data-dir "$1" --trace "$1.trace" --incarnation "$3" --snapshot-entries 16 > "$1.log" 2>&1 &
}
large_answer() { # 400 copies of a list in one answer: too much for 8c82c0e
  kv txn "[$(printf '["r","long",null],%.0s' $(seq 400))[\"w\",\"$1\",1]]"
}

start n2 47392 1; learner=$!
start n1 47391 1; node=$!
kv members add n2; kv txn "[$(seq -s, -f '["append","long",%.0f]' 1000)]"
large_answer early || echo "refused"
kv put register 1; kv cas register 1 -2; kv put gone 1; kv delete gone; kv add counter 5; kv add counter -8
kv append list 3; kv append list 1; kv insert set 9; kv insert set 4; kv remove set 9
kv enqueue queue 1; kv enqueue queue 2; kv dequeue queue; kv acquire lock anna
kill $node; wait $node
start n1 47391 2; node=$!
# Here 8c82c0e would leave a refused command behind its snapshot, which looks like one of aaf388e.
if [ "$commit" = aaf388e ]; then large_answer late; fi
kv put last 7
kill $node $learner; wait $node $learner
keep n1 n1.trace alone; cp -r certs "$out/alone/"; rm "$out"/alone/certs/{ca,n2}.key

cat > sessions.yaml <<'END'
system: { kind: raft, nodes: 3, snapshot_entries: 60 }
clients: { count: 4, rate: 40/s, routing: leader, timeout: 500ms, retry_for: 2s }
workload: { kind: list-append, keys: 4 }
duration: 4s
faults:
  - { at: 2s, for: 500ms, all_of: [kill: { node: leader }] }
END
"$faultline" run sessions.yaml --seed 1 > run.log 2>&1
keep runs/latest/data/n1 "$(ls runs/latest/trace/n1.*.jsonl* | tail -1)" member
"$here/../../../harness/tests/samples/releases/pack.sh" "$here/$commit.tar.gz" -C $out alone member
