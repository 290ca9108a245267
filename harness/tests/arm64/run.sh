#!/bin/bash
# Runs check.sh on an emulated arm64 machine without a network. Needs Debian with qemu-system-arm,
# cpio and e2fsprogs. It installs nothing: the guest's packages are unpacked in DIRECTORY.
#
#   rustup target add aarch64-unknown-linux-gnu
#   export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
#   cargo build --release --target aarch64-unknown-linux-gnu
#   harness/tests/arm64/run.sh target/aarch64-unknown-linux-gnu/release/faultline target/arm64
set -euo pipefail
usage="usage: run.sh BINARY DIRECTORY [SCRIPT]"
here=$(dirname "$(realpath "$0")")
binary=$(realpath "${1:?$usage}")
script=$(realpath "${3:-$here/check.sh}")
mkdir -p "${2:?$usage}"
cd "$2"

apt_arm64() {
  apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Dir::State="$PWD/apt" \
    -o Dir::State::status="$PWD/apt/status" -o Dir::Cache="$PWD/apt" "$@"
}

if [ ! -e initrd ]; then
  mkdir -p apt/{lists,archives}/partial root/{dev,proc,sys,tmp,check} boot/{dev,root,modules}
  touch apt/status
  apt_arm64 update
  apt_arm64 install --download-only --no-install-recommends \
    linux-image-arm64 busybox-static bash coreutils python3 redis-server
  for package in apt/archives/*.deb; do dpkg --extract "$package" root; done
  mv root/boot/vmlinuz-* kernel
  cp root/bin/busybox boot
  modules="virtio_mmio virtio_blk crc16 crc32c_generic mbcache jbd2 ext4 fuse veth overlay"
  for name in $modules; do find root -name "$name.ko" -exec cp {} boot/modules \;; done
  rm -r root/lib/modules
  cat >boot/init <<END
#!/busybox sh
for name in $modules; do /busybox insmod /modules/\$name.ko; done
/busybox mount -t devtmpfs none /dev
/busybox mount -t ext4 /dev/vda /root
exec /busybox switch_root /root /init
END
  chmod +x boot/init
  (cd boot && find . | cpio --quiet -o -H newc) >initrd
fi

cat >root/init <<'END'
#!/bin/bash
export PATH=/usr/bin:/bin:/usr/sbin:/sbin HOME=/tmp
busybox mount -t proc none /proc
busybox --install -s /bin
mount -t sysfs none /sys
mount -t devtmpfs none /dev
mkdir /dev/pts /dev/shm && mount -t devpts none /dev/pts
ip link set lo up
echo "127.0.0.1 localhost" >/etc/hosts
chmod 666 /dev/fuse && chmod 1777 /tmp /dev/shm && chown -R 1000:1000 /check
cd /check
as_user=(/usr/sbin/chroot --userspec=1000:1000 --skip-chdir /)
("${as_user[@]}" bash check.sh && echo "arm64: passed") </dev/null 2>&1 | cat
poweroff -f
END
chmod +x root/init
cp "$binary" root/usr/bin/faultline
cp "$script" root/check/check.sh
cp -r "$here/../samples" root/check
for archive in "$here"/../samples/releases/*.tar.gz; do tar xzf "$archive" -C root/check/samples; done
rm -f disk
/sbin/mkfs.ext4 -q -d root disk 4G
# With -icount, an instruction takes 1 ns of the guest's time, however slow the emulation is.
qemu-system-aarch64 -machine virt -cpu neoverse-n1 -m 3G -icount shift=0 -nic none -nographic \
  -no-reboot -kernel kernel -initrd initrd -append "quiet panic=-1" \
  -drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device virtio-blk-device,drive=disk \
  </dev/null | tee console.log
grep -q "^arm64: passed" console.log
