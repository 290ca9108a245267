name: ci
on:
  push: { branches: [main] }
  pull_request:
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
      - uses: mamba-org/setup-micromamba@v2 # for programs that Debian does not have
      # As root, for it installs packages and tries what only root may do.
      - run: sudo -E env "PATH=$PATH" "HOME=$HOME" bash .ci/run
  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with: { command: check, arguments: --all-features }
