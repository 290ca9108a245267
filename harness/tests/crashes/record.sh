#!/bin/sh
# Records what real runtimes print when they crash, for the tests of crash signatures. Needs gcc,
# g++ with glog, cargo, go, a JDK, python3, node, erl and redis-server.
set -eu
here=$(dirname "$(realpath "$0")")
samples=$here/../../os/src/crash/samples
work=/tmp/crashes # it appears in the output
mkdir "$work"
trap 'rm -r "$work"' EXIT
cp "$here"/?rash.* "$work"
cd "$work"

# record NAME COMMAND...
record() {
  name=$1
  shift
  ( (exec "$@" 2>&1) | head -n 70 | cut -c 1-300 >"$samples/$name.txt") 2>/dev/null
}

gcc -w -rdynamic crash.c -o plain
for sanitizer in address thread undefined; do
  gcc -w -g -fsanitize=$sanitizer -fno-sanitize-recover=all crash.c -o $sanitizer
done
for bug in append truncate free handler; do record c-$bug ./plain $bug; done
for bug in read send null recursion; do record asan-$bug ./address $bug; done
record tsan env TSAN_OPTIONS=halt_on_error=1 setarch -R ./thread race
record ubsan ./undefined overflow
g++ crash.cpp -o cpp
for bug in append throw; do record cpp-$bug ./cpp $bug; done
g++ crash.glog.cpp -o glog -lglog
for bug in append vote segv; do record glog-$bug ./glog $bug; done
rustc --edition 2021 -A warnings -g crash.rs -o rust
for bug in thread recursion; do record rust-$bug env RUST_BACKTRACE=0 ./rust $bug; done
record rust-unwrap env RUST_BACKTRACE=1 ./rust unwrap
go build -trimpath -o go crash.go
for bug in index nil panic map; do record go-$bug ./go $bug; done
record go-signal timeout -s ABRT 1 ./go wait
javac -nowarn Crash.java 2>/dev/null
for bug in uncaught cause recursion segv; do record java-$bug java Crash $bug; done
record java-assert java -ea Crash assert
for bug in assert raise segv key group; do record python-$bug /usr/bin/python3 crash.py $bug; done
for bug in throw reject heap; do record node-$bug node --max-old-space-size=16 crash.js $bug; done
for bug in assert lower-case; do record node-$bug node crash.js $bug; done
for bug in append vote; do record hook-node-$bug node crash.hook.js $bug; done
cargo new --quiet --vcs none store
cp crash.hook.rs store/src/main.rs
(cd store && cargo add --quiet color-eyre@0.6 && cargo build --quiet)
record hook-eyre-append env RUST_BACKTRACE=0 store/target/debug/eyre append
record hook-eyre-vote env RUST_BACKTRACE=1 store/target/debug/eyre vote
erlc crash.erl
for bug in server process boot; do record erlang-$bug erl -noshell -run crash main $bug; done
record erlang-script escript crash.beam script
for bug in segfault assert panic; do
  (sleep 1 && redis-cli -s socket debug $bug >/dev/null 2>&1) &
  record redis-$bug redis-server --port 0 --unixsocket socket --enable-debug-command yes
done
