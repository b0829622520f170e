#!/usr/bin/env bash
# Installs the Debian package into a copy of this machine's system and boots that copy. systemd runs the
# shipped units with all their restrictions, and try-unit-guest.sh moves the node's key into the signer and back.
#
#   deploy/try-unit.sh target/dist/ande_0.4.0_amd64.deb
#
# Needs root, jq, SoftHSM, and systemd-nspawn of Debian's systemd-container. Nothing of this machine's
# system is changed; the copy has a network of its own.
set -euo pipefail
package=$(readlink -f "${1:?usage: deploy/try-unit.sh PACKAGE}")
if [ -z "${ANDE_TRY_DIR:-}" ]; then
    ANDE_TRY_DIR=$(mktemp -d)
    export ANDE_TRY_DIR
    trap 'rm -rf "$ANDE_TRY_DIR"' EXIT
    unshare --mount "$0" "$package"
    exit
fi

root=$ANDE_TRY_DIR/root
mount -t tmpfs tmpfs "$ANDE_TRY_DIR"
mkdir "$ANDE_TRY_DIR"/{upper,work,root}
mount -t overlay overlay -o "lowerdir=/,upperdir=$ANDE_TRY_DIR/upper,workdir=$ANDE_TRY_DIR/work" "$root"
dpkg-deb --extract "$package" "$root"

# A chain of one node that listens on all addresses, as a validator does. Keys as the unit wants them.
run() { env -i HOME=/tmp PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" "$@"; }
run /usr/bin/ande init cluster --mode raft --block-time 1s --chain-id 424242 --fund 0x1111111111111111111111111111111111111111 \
    --dir /tmp/cluster http://10.0.0.1:8545 >"$ANDE_TRY_DIR/init.log" 2>&1 ||
    { cat "$ANDE_TRY_DIR/init.log" >&2; exit 1; }
rm -rf "$root/etc/ande"
mv "$root/tmp/cluster/node-1" "$root/etc/ande"
chmod 755 "$root/etc/ande"
grep -q '0\.0\.0\.0' "$root/etc/ande/node.toml"
# `ande signer move` must find the unit's files. Frequent empty blocks and no draining keep the test short.
sed -i -e 's|^data_dir = .*|data_dir = "/var/lib/ande/data"|' -e '/^\[keys\]/a guard = "/var/lib/ande/sign-guard"' \
    -e 's/^heartbeat_ms = .*/heartbeat_ms = 1000/' -e 's/^drain_ms = .*/drain_ms = 0/' "$root/etc/ande/node.toml"

units=$root/etc/systemd/system
cat >"$units/try.target" <<'UNIT'
[Unit]
Wants=ande-node.service try.service
UNIT
cat >"$units/try.service" <<'UNIT'
[Service]
Type=oneshot
ExecStart=/bin/bash /try.sh
StandardOutput=file:/try.log
StandardError=file:/try.log
UNIT
cp "$(dirname "$0")/try-unit-guest.sh" "$root/try.sh"
timeout -s KILL 150 systemd-nspawn --directory="$root" --boot --private-network --register=no --keep-unit \
    --console=pipe --machine=ande-try systemd.unit=try.target </dev/null >"$ANDE_TRY_DIR/boot.log" 2>&1 || true
cat "$root/try.log" 2>/dev/null || cat "$ANDE_TRY_DIR/boot.log"
[ -e "$root/passed" ]
