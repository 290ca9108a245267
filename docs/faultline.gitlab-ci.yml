# Runs Faultline workloads in GitLab CI. docs/ci.md shows a job that extends this one.
.faultline:
  image: rust:1.100
  variables:
    FAULTLINE_REPOSITORY: ""       # the Git URL of Faultline, if the image has no `faultline`
    FAULTLINE_REF: HEAD            # a tag, a branch or a full commit hash
    FAULTLINE_WORKLOADS: workloads # files, folders or patterns, separated by spaces or newlines
    FAULTLINE_ARGUMENTS: ""        # further arguments of `faultline run`, such as `--shard auto`
  cache:
    key: faultline-$CI_JOB_NAME_SLUG # jobs may differ in image, architecture and FAULTLINE_REF
    paths: [.faultline-install]
    when: always
  before_script:
    - |
      install_faultline() (
        temporary=$(mktemp -d)
        trap 'rm -rf "$temporary"' EXIT
        cd "$temporary"
        : "${FAULTLINE_REPOSITORY:?set it to the Git URL of Faultline}"
        asset=faultline-$(uname -m)-linux
        url=${FAULTLINE_REPOSITORY%.git}/releases/download/$FAULTLINE_REF/$asset
        # A server may answer with its login page.
        if sum=$(curl -fsL --retry 3 "$url.sha256" | grep -oE '^[0-9a-f]{64}'); then
          curl -fsSL --retry 3 -o faultline "$url"
          echo "$sum  faultline" | sha256sum -c
          rm -rf "$1"
          install -D faultline "$1/bin/faultline"
        else
          echo "No released binary for $FAULTLINE_REF on $(uname -m); using a build from source."
          git init -q
          git fetch -q --depth 1 "$FAULTLINE_REPOSITORY" "$FAULTLINE_REF"
          build="$(git rev-parse FETCH_HEAD) $(uname -m) $(getconf GNU_LIBC_VERSION || :)"
          if ! grep -qsxF "$build" "$1/build"; then
            git checkout -q FETCH_HEAD
            rm -rf "$1"
            cargo install --locked --path harness --root "$1"
            echo "$build" >"$1/build"
          fi
        fi
      )
    - if ! command -v faultline; then install_faultline "$CI_PROJECT_DIR/.faultline-install"; fi
    - export PATH="$PATH:$CI_PROJECT_DIR/.faultline-install/bin"
  script:
    - set -f # the shell would read `**` as `*`, and miss workloads
    - faultline run $FAULTLINE_WORKLOADS $FAULTLINE_ARGUMENTS
  artifacts:
    when: always
    paths: [runs, campaign*]
    exclude: [runs/latest, runs/latest/**/*] # a link to one of the others
    reports: { junit: [runs/junit.xml, campaign/junit.xml] }
