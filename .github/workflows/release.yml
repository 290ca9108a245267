name: release
on:
  push: { tags: ["v*"] }
permissions:
  contents: write
jobs:
  release:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { machine: x86_64, runner: ubuntu-24.04 }
          - { machine: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    env:
      BINARY: faultline-${{ matrix.machine }}-linux
      STATIC_BINARY: target/${{ matrix.machine }}-unknown-linux-gnu/dist/faultline
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - name: The tests of the README, its example and the disk faults
        # They skip what needs Redis, namespaces or FUSE, unless the machine has them.
        run: |
          sudo apt-get -qq update
          sudo apt-get -qq install -y redis-server
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          sudo chmod 666 /dev/fuse
          cargo test --locked --test acceptance
          cargo test --locked --test integration -- documentation:: disk_faults::
      - run: .ci/release/packages
      - run: .ci/release/fuzzers
      - run: cargo static
      - name: Smoke test
        # As root, for an empty root shows that the binary needs no other file.
        run: sudo -E env "PATH=$PATH" "HOME=$HOME" .ci/systems/empty-root "$STATIC_BINARY"
      - name: Attach the binary and its SHA-256
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          cp "$STATIC_BINARY" "$BINARY"
          sha256sum "$BINARY" >"$BINARY.sha256"
          exists() { gh release view "$GITHUB_REF_NAME" >/dev/null; }
          # The other job may create it at the same moment.
          exists || gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes || exists
          gh release upload "$GITHUB_REF_NAME" "$BINARY" "$BINARY.sha256" --clobber
