#!/bin/sh
# pack.sh ARCHIVE NAME...: packs files so that the same contents always give the same bytes.
archive=$1
shift
tar --create --sort=name --mtime=2027-01-01T00:00Z --owner=0 --group=0 --numeric-owner \
  --mode=u+rw,go=rX "$@" | gzip --best --no-name >"$archive"
