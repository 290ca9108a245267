name: faultline
description: Runs Faultline workloads. What fails appears at the line of its workload and below the job.
inputs:
  workloads:
    description: Workload files, folders or patterns, separated by spaces or newlines
    default: workloads
  arguments:
    description: Further arguments of `faultline run`, such as `--shard 2/3`, separated by spaces or newlines
    default: ""
  artifact:
    description: The name of the artifact with the runs of a failed or cancelled job; empty for none
    default: faultline-runs
  install-only:
    description: If true, install `faultline` for later steps, and run nothing
    default: "false"
runs:
  using: composite
  steps:
    - name: Find or download Faultline
      id: find
      shell: bash
      # These two are empty if `run` itself refers to them.
      env:
        REPOSITORY: ${{ github.action_repository }}
        REF: ${{ github.action_ref }}
      run: |
        if command -v faultline; then exit; fi
        bin=$RUNNER_TEMP/faultline/bin
        mkdir -p "$bin"
        echo "$bin" >>"$GITHUB_PATH"
        url=$GITHUB_SERVER_URL/$REPOSITORY/releases/download/$REF/faultline-$(uname -m)-linux
        # A server may answer with its login page.
        if sum=$(curl -fsL --retry 3 "$url.sha256" | grep -oE '^[0-9a-f]{64}'); then
          curl -fsSL --retry 3 -o "$bin/download" "$url"
          echo "$sum  $bin/download" | sha256sum -c
          install "$bin/download" "$bin/faultline"
        else
          echo "No released binary at $url; using a build from source."
          # A branch moves, so the key is a hash of the sources. A build also depends on its libc.
          cd "$GITHUB_ACTION_PATH/../../.."
          hash=$({
            getconf GNU_LIBC_VERSION || :
            find -L Cargo.* rust-toolchain.toml checker harness node workloads -type f -print0 |
              LC_ALL=C sort -z | xargs -0 sha256sum
          } | sha256sum)
          echo "key=faultline-$(uname -m)-${hash%% *}" >>"$GITHUB_OUTPUT"
        fi
    # Not `actions/cache`, which saves only after a successful job.
    - uses: actions/cache/restore@v6
      id: cache
      if: steps.find.outputs.key != ''
      with:
        path: ${{ runner.temp }}/faultline
        key: ${{ steps.find.outputs.key }}
    - name: Build Faultline
      if: steps.find.outputs.key != '' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      # The folder of the action is part of the repository of Faultline, which fixes the toolchain.
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        cargo install --locked --path harness --root "$RUNNER_TEMP/faultline"
    - uses: actions/cache/save@v6
      if: steps.find.outputs.key != '' && steps.cache.outputs.cache-hit != 'true'
      with:
        path: ${{ runner.temp }}/faultline
        key: ${{ steps.find.outputs.key }}
    - name: Allow user namespaces
      shell: bash
      # Ubuntu 24.04 restricts them. Many workloads need none, and the others report an error.
      run: |
        setting=kernel.apparmor_restrict_unprivileged_userns
        if [ "$(sysctl -n "$setting" 2>/dev/null)" = 1 ]; then
          sudo -n sysctl -w "$setting=0" ||
            echo "::warning::Cannot enable user namespaces. As root, run: sysctl -w $setting=0"
        fi
    - name: Run workloads
      if: inputs.install-only != 'true'
      shell: bash
      # As variables, because text that is put into a script can be more than text.
      env:
        WORKLOADS: ${{ inputs.workloads }}
        ARGUMENTS: ${{ inputs.arguments }}
      # `set -f` leaves patterns to Faultline. `exec`, because GitHub signals only this process.
      run: |
        set -f
        exec faultline run $WORKLOADS $ARGUMENTS
    - uses: actions/upload-artifact@v7
      if: (failure() || cancelled()) && inputs.artifact != '' && inputs.install-only != 'true'
      with:
        name: ${{ inputs.artifact }}
        # The others are links to runs.
        path: |
          runs
          !runs/latest/**
          !runs/*/guarantees/**
          !runs/*/trials/*/latest/**
