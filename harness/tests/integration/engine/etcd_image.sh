#!/bin/bash
# In the engine: builds the image `etcd` from the programs of the host.
set -euo pipefail
cd "$(mktemp -dp /run)"
etcd=$(command -v etcd)
install -D "$etcd" bin/etcd
{ ldd "$etcd" || :; } | { grep -o '/[^ ]*' || :; } | xargs -r cp --parents --dereference -t .
tar -c . | docker import --change 'ENV PATH=/bin' - etcd
