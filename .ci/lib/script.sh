# What every script in .ci/ begins with. It then runs in the root of the repository.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source .ci/lib/install.sh
source .ci/lib/expect.sh

systems=$PWD/target/systems
faultline=$PWD/target/debug/faultline
mkdir -p "$systems"
out=$(mktemp -d)
chmod a+rx "$out" # PostgreSQL runs as a user of its own

# A run of real processes cannot be repeated, so a script that fails keeps its runs.
clean_up() {
  if [ $? != 0 ] && [ "$(ls -A "$out")" ]; then
    echo "$0 failed; its files are kept in $out" >&2
  else
    rm -rf "$out"
  fi
}
trap clean_up EXIT

# Puts the programs of .ci/install on the PATH. RabbitMQ needs its Erlang, whose other programs
# must not hide those of the machine.
use_systems() { PATH=$systems:$systems/python/bin:$PATH:$systems/erlang; }

# Hashes the binary once, instead of in every run.
use_faultline() {
  FAULTLINE_SHA256SUM=$(sha256sum "$faultline")
  export FAULTLINE_SHA256SUM
}

# Ends the script, and says so, unless it runs as root.
require_root() {
  if [ "$(id -u)" != 0 ]; then
    echo "skipped: $0 needs root"
    exit
  fi
}

fail() {
  echo "$*" >&2
  exit 1
}
