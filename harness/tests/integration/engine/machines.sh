#!/bin/bash
# In the engine: starts three machines at 10.1.0.11 to 10.1.0.13 with systemd, sshd, sudo and
# iptables, and etcd as the unit `db`. They are containers that share the host's /usr, read-only.
set -euo pipefail
cd "$(mktemp -dp /run)"
chmod 755 .
mkdir -p etc/{pam.d,ssh} units usr var/lib ~/.ssh
for path in bin sbin lib lib64; do ln -s usr/$path $path; done
cp -a /etc/{alternatives,protocols} etc
install "$(command -v etcd)" etcd

printf '%s\n' root:x:0:0::/:/bin/sh sshd:x:100:100::/:/bin/false tester:*:1000:1000::/:/bin/sh \
  >etc/passwd
echo root:x:0: >etc/group
printf '%s required pam_permit.so\n' auth account session >etc/pam.d/other
printf '%s\n' 'Defaults !fqdn, secure_path=/usr/sbin:/usr/bin' 'tester ALL=NOPASSWD: ALL' >etc/sudoers

ssh-keygen -q -t ed25519 -N '' -f etc/ssh/ssh_host_ed25519_key
ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
install -m 644 ~/.ssh/id_ed25519.pub etc/ssh/authorized_keys
# The default key exchange costs ten times the CPU.
printf '%s\n' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'KexAlgorithms curve25519-sha256' \
  >etc/ssh/sshd_config
echo "10.1.0.* $(<etc/ssh/ssh_host_ed25519_key.pub)" >~/.ssh/known_hosts
echo 'User tester' >~/.ssh/config

# systemd sees only these units. Those of a distribution would set up the kernel, which is the host's.
unit() { printf '%s\n' '[Unit]' DefaultDependencies=no "${@:2}" >"units/$1"; }
unit default.target 'Wants=sshd.service db.service'
unit sshd.service '[Service]' RuntimeDirectory=sshd 'ExecStart=/usr/sbin/sshd -D'
peers=db-1=http://10.1.0.11:2380,db-2=http://10.1.0.12:2380,db-3=http://10.1.0.13:2380
unit db.service '[Service]' Restart=always RestartSec=1 PassEnvironment=ADDRESS \
  "ExecStart=/etcd --name %H --data-dir /var/lib/db --pre-vote --initial-cluster $peers \
    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://\${ADDRESS}:2380 \
    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://\${ADDRESS}:2379"

tar -c . | docker import - machine
docker network create --subnet 10.1.0.0/24 machines
for number in 1 2 3; do
  address=10.1.0.1$number
  docker run --detach --name db-$number --hostname db-$number --network machines --ip $address \
    --cap-add NET_ADMIN --cap-add SYS_ADMIN --volume /usr:/usr:ro --tmpfs /run \
    --env container=docker --env SYSTEMD_UNIT_PATH=/units --env ADDRESS=$address \
    --env SYSTEMD_GENERATOR_PATH=/none \
    machine sh -c 'mount -o remount,rw /sys/fs/cgroup && exec /lib/systemd/systemd'
done
