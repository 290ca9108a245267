name: ci
on:
  push: { branches: [main] }
  pull_request:
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Debian 12 has the pinned versions of the systems. Privileged, for namespaces and FUSE.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged --init
    env:
      PIP_BREAK_SYSTEM_PACKAGES: 1
      SKIP_STEPS: kubernetes # it needs cgroup v1, and the runners have v2
    steps:
      - run: apt-get -qq update && apt-get -qq install -y python3-pip
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
      - uses: mamba-org/setup-micromamba@v2 # for programs that Debian does not have
      - run: bash .ci/run
  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with: { command: check, arguments: --all-features }
