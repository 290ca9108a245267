name: release
on:
  push: { tags: ["v*"] }
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      BINARY: faultline-x86_64-linux
      STATIC_BINARY: target/x86_64-unknown-linux-gnu/dist/faultline
    steps:
      - uses: actions/checkout@v7
        with: { persist-credentials: false }
      - run: bash .ci/run installed
      - run: cargo static
      - name: Smoke test
        # As root, for an empty root shows that the binary needs no other file.
        run: sudo -E env "PATH=$PATH" "HOME=$HOME" bash .ci/run empty-root
      - name: Attach the binary and its SHA-256
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          cp "$STATIC_BINARY" "$BINARY"
          sha256sum "$BINARY" >"$BINARY.sha256"
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes
          gh release upload "$GITHUB_REF_NAME" "$BINARY" "$BINARY.sha256" --clobber
