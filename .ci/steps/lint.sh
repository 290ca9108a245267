# Formatters and linters.

step_format() { cargo fmt --all --check; }

# A whole run needs no such step, because it lints while it compiles the tests: see .ci/rustc.
step_clippy() {
  copy_build target/clippy
  local clippy=(cargo clippy --workspace --release --target-dir target/clippy --locked)
  "${clippy[@]}" --all-targets -- -Dwarnings
  # "All" leaves out the tests that run only by name.
  "${clippy[@]}" --test acceptance --test integration -- -Dwarnings
}

# Every Python and JavaScript file is checked, unless .ci/ruff.toml or .ci/eslint.config.cjs
# excludes it.
step_lint() {
  lint_python
  # Version 10 does not run on the Node.js of Debian 12.
  from_npm target/eslint eslint@9.39.5 @eslint/js@9.39.5 globals@17.15.1
  NODE_PATH=$PWD/target/eslint/node_modules target/eslint/node_modules/.bin/eslint \
    --config .ci/eslint.config.cjs --max-warnings 0 .
}

lint_python() {
  pip_install target/linters ruff==0.17.8 mypy==2.5.0
  local scripts file ruff=(target/linters/bin/ruff check --no-cache --config .ci/ruff.toml)
  # Ruff finds files by their extension only.
  mapfile -t scripts < <(grep -rlI --exclude='*.*' --exclude-dir={.git,target,runs,trial} \
    '^#!.*python' .)
  "${ruff[@]}" . "${scripts[@]}"
  # One by one, because many programs have the same name.
  "${ruff[@]}" --show-files . "${scripts[@]}" | sed "s|^$(pwd -P)/||" | grep -v /tests/ |
    while read -r file; do
      PYTHONPATH=target/linters "$python" -m mypy --disallow-untyped-defs --no-error-summary \
        --cache-dir target/mypy "$file"
    done
}

step_dependencies() {
  from_conda cargo-deny==0.19.0 cargo-deny # it would take minutes to compile
  PATH=$systems:$PATH cargo deny --locked check bans licenses sources
}
