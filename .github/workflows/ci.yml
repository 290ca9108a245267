name: ci
on:
  push: { branches: [main], tags: ["v*"] }
  pull_request:
  schedule: [{ cron: "17 2 * * *" }]
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        job: [lint, units, clusters, systems, nightly]
        # The job `nightly` runs only on the schedule and for tags.
        exclude:
          - job: ${{ github.event_name != 'schedule' && github.ref_type != 'tag' && 'nightly' || '' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Debian 12 has the pinned versions of the systems. Privileged, for namespaces and FUSE.
    container:
      image: rust:1.100.1-bookworm
      options: --privileged --init
    env:
      PIP_BREAK_SYSTEM_PACKAGES: 1
    steps:
      - run: apt-get -qq update && apt-get -qq install -y python3-pip
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
        with: { key: "${{ matrix.job }}" }
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - uses: mamba-org/setup-micromamba@v2 # for programs that Debian does not have
      - run: bash .ci/run ${{ matrix.job }}
      # Tests and scripts that fail keep their temporary directories.
      - if: failure()
        run: tar czf kept-runs.tar.gz --ignore-failed-read runs /tmp/tmp* /tmp/.tmp* /tmp/fl*
      - if: failure()
        uses: actions/upload-artifact@v7
        with: { name: "kept-runs-${{ matrix.job }}", path: kept-runs.tar.gz }
  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with: { command: check, arguments: --all-features }
