# The steps that compile, and the tests.

step_compile() { cargo build --release --locked; }

step_build() {
  needs compile
  faultline=$out/bin/faultline # a copy, because `static` replaces the original
  install -D target/release/faultline "$faultline"
}

step_readme() {
  needs build
  expect_run 0 "$out" cargo run --release --locked -- run quickstart --seed 6
  cargo install --locked --path harness --root "$out/installed"
  expect_same_build "$out/installed/bin/faultline"
}

step_tests() {
  needs systems build
  without_skips cargo test --release --locked --test acceptance
  expect_same_build target/release/faultline
}

# A dev-dependency that enables a feature of a dependency would make users compile everything twice.
expect_same_build() { cmp "$faultline" "$1" || fail "a command of the README built another binary"; }

step_build_suite() {
  copy_build target/tests
  cargo test --workspace --release --target-dir target/tests --locked --no-run
}

# Cargo locks a target directory while it compiles, so tests and linters each have their own.
copy_build() {
  needs compile
  mkdir -p "$1/release"
  flock target/release/.cargo-lock cp -a target/release/{deps,build,.fingerprint} "$1/release"
}

step_integration() {
  needs systems build
  without_skips cargo test --release --locked --no-fail-fast --test integration
}

step_suite() {
  needs systems browser build-suite
  without_skips cargo test --workspace --release --target-dir target/tests --no-fail-fast
}

# Nothing may be skipped, except that a public clone lacks the histories of other projects.
without_skips() {
  local required=(FAULTLINE_REQUIRE_SYSTEMS=1 FAULTLINE_REQUIRE_BROWSER=1)
  if [ -d ../shared/data ]; then required+=(FAULTLINE_REQUIRE_DATA=1); fi
  env "${required[@]}" "$@"
}

# As on a machine with rustup and a C compiler only.
step_bare() {
  needs build build-suite
  local essential bare=$out/essential
  mkdir "$bare"
  essential=$(dpkg-query --show --showformat='${Essential} ${Package}\n' | sed -n 's/^yes //p')
  # shellcheck disable=SC2086
  dpkg --listfiles $essential | grep -E '^(/usr)?/s?bin/' | xargs ln -sft "$bare"
  ln -s "$(command -v cc)" "$(command -v as)" "$(command -v ld)" "$bare"
  local test=(env --unset=FAULTLINE_REQUIRE_SYSTEMS --unset=FAULTLINE_REQUIRE_BROWSER
    PATH="$bare:$(dirname "$(rustup which cargo)")" cargo test)
  local names=(redis:: postgres:: protocols:: systems:: system_file:: maelstrom:: raft::requests
    own_system readme report_page static go_program memory_maps network_of_a_system_file host_network::)
  {
    "${test[@]}" --release --test acceptance --test integration -- "${names[@]}"
    "${test[@]}" --workspace --release --target-dir target/tests -- "${names[@]}"
  } 2>&1 | tee "$out/bare"
  grep -q 'skipped: .* needs etcd' "$out/bare" || fail "no test said that it lacks etcd"
  grep -q 'skipped: .* needs chromium' "$out/bare" || fail "no test said that it lacks chromium"
}

# `cargo static` would take a third of CI's time, so only the workflow of a release runs it, and
# names its binary in STATIC_BINARY. Otherwise the libraries of `build` are linked statically.
step_static() {
  static=${STATIC_BINARY:-$out/static/faultline}
  if [ "${STATIC_BINARY-}" ]; then return; fi
  needs build
  # harness/build.rs does not see these flags, and asks for a binary that is not relocated.
  cargo rustc --release --locked --package faultline --bin faultline -- \
    -Ctarget-feature=+crt-static -Crelocation-model=static
  install -D target/release/faultline "$static"
}

step_api() {
  needs build-suite
  CARGO_TARGET_DIR=target/tests .ci/api --workspace --release
}

step_outside() {
  cargo clippy --manifest-path checker/bench/Cargo.toml --target-dir target --locked -- -D warnings
}

# Tests run the fuzz targets' entry points; CONTRIBUTING.md has the command to fuzz them.
step_fuzzers() {
  local package
  local -x CUSTOM_LIBFUZZER_PATH=unused/libfuzzer.a # nothing is linked, so its C++ need not be built
  for package in {checker,node}/fuzz; do
    cp Cargo.lock "$package"
    cargo check --manifest-path "$package/Cargo.toml" --target-dir target
  done
}

step_packages() {
  local package packages=target/packages
  rm -rf target/package $packages
  cargo package --workspace --no-verify --allow-dirty
  mkdir $packages
  cp Cargo.lock $packages
  # With new times, or cargo would take an older build for this one.
  for package in target/package/*.crate; do tar -xzmf "$package" -C $packages; done
  {
    printf '[workspace]\nresolver = "3"\nmembers = ["faultline*"]\n[patch.crates-io]\n'
    (cd $packages && printf '%s\n' faultline-*-[0-9]*) | sed -E 's/(.*)-[0-9.]+$/\1 = { path = "&" }/'
    sed -n '/^\[profile/,$p' Cargo.toml
  } >$packages/Cargo.toml
  cargo install --debug --locked --path $packages/faultline-[0-9]* --root target/installed \
    --target-dir target
}
