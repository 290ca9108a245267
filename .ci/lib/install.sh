# Installs programs from the package registries, unless they are there.

# pip_install DIRECTORY PACKAGE...
pip_install() { python3 -m pip install --quiet --upgrade --target "$@"; }

# A directory for each version, so that a new pin is installed where `target` is cached.
home_of() { echo "$systems/packages/${1/==/-}"; }

# from_pypi PACKAGE==VERSION FILE PROGRAM
from_pypi() {
  local home
  home=$(home_of "$1")
  [ -x "$home/$2" ] || pip_install "$home" "$1"
  ln -sfr "$home/$2" "$systems/$3"
}

# from_conda PACKAGE==VERSION PROGRAM...
from_conda() {
  local home program
  home=$(home_of "$1")
  if [ ! -x "$home/bin/$2" ]; then
    micromamba create --quiet --yes --prefix "$home" --override-channels --channel conda-forge \
      "$1" >/dev/null
  fi
  for program in "${@:2}"; do ln -sf "$home/bin/$program" "$systems/$program"; done
}

# from_npm DIRECTORY PACKAGE@VERSION...
from_npm() {
  node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' || fail "needs Node.js 26"
  mkdir -p "$1"
  npm install --silent --no-audit --no-fund --prefix "$(realpath "$1")" "${@:2}" >/dev/null
}

# from_debian PACKAGE=VERSION...
# Debian withdraws a revision when it has a newer one, so only the upstream version is asserted.
from_debian() {
  local pin found missing=()
  for pin; do [ "$(upstream_version "${pin%=*}")" ] || missing+=("${pin%=*}"); done
  [ ${#missing[@]} = 0 ] || apt_install "${missing[@]}"
  for pin; do
    found=$(upstream_version "${pin%=*}")
    [ "$found" = "${pin#*=}" ] || fail "${pin%=*} has version $found, but the expected verdicts" \
      "are those of ${pin#*=}, as in Debian 12. The pins are in .ci/install."
  done
}

# from_debian_unless PROGRAM PACKAGE
from_debian_unless() { command -v "$1" >/dev/null || apt_install "$2"; }

# Prints 7.0.15 for 5:7.0.15-1~deb12u10, and nothing if the package is not installed.
upstream_version() {
  { dpkg-query --show --showformat='${db:Status-Status} ${Version}' "$1" 2>/dev/null || :; } |
    sed -nE 's/^installed ([0-9]+:)?([0-9.]+).*/\2/p'
}

apt_install() {
  # A run level of 1 keeps the packages from starting their services.
  local -x DEBIAN_FRONTEND=noninteractive RUNLEVEL=1
  [ "${has_package_lists-}" ] || apt-get -qq update
  has_package_lists=1
  apt-get -qq install -y --no-install-recommends "$@" >/dev/null
}
