#!/bin/sh
# usage: start.sh DATABASE ADDRESS FIRST_ADDRESS OPTION...
# The first node creates the cluster, and the others join it.
set -e
here=$(dirname "$0") db=$1 own=tcp:$2:6643 first=tcp:$3:6643
shift 3
if [ ! -e "$db" ]; then
  if [ "$own" = "$first" ]; then
    ovsdb-tool create-cluster "$db" "$here/kv.ovsschema" "$own"
  else
    ovsdb-tool join-cluster "$db" kv "$own" "$first"
  fi
fi
exec ovsdb-server -vconsole:info -vsyslog:off "$@" "$db"
