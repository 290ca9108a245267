#!/bin/bash
# Installs the systems of the search benchmark, each as DIRECTORY/NAME/system.yaml. Needs Debian 12.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
directory=$(realpath -m "${1:?usage: install.sh DIRECTORY}")

# add SYSTEM VERSION [PYTHON_PACKAGE...]
add() {
  lib=$directory/$1-$2/lib
  mkdir -p "$lib"
  cp "$here/$1"/*.* "$lib/.."
  shift 2
  if (($#)); then python3 -m pip install --quiet --upgrade --no-deps --target "$lib" "$@"; fi
}

for version in 0.3.11 0.3.12 0.3.17; do
  add pysyncobj $version pysyncobj==$version
done

add raftos 0.2.6 raftos==0.2.6 msgpack==1.1.0

add ovsdb 3.1.0
packages=$(mktemp -d)
trap 'rm -r "$packages"' EXIT
cd "$packages"
apt-get -qq download 'openvswitch-common=3.1.0*' libxdp1 libbpf1 libelf1 libnuma1 libunbound8 \
  libevent-2.1-7
for package in *.deb; do dpkg -x "$package" .; done
cp -a usr/sbin/ovsdb-server usr/bin/{ovsdb-tool,ovsdb-client,ovs-appctl} usr/lib/*/*.so* "$lib"
