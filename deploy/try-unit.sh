#!/usr/bin/env bash
# Installs the Debian package into a copy of this machine's system and starts the node there as a service:
# systemd runs the shipped unit with everything that it forbids.
#
#   deploy/try-unit.sh target/dist/ande_0.3.0_amd64.deb
#
# Needs root, and systemd-nspawn of Debian's systemd-container. Nothing of this machine's system is
# changed; the copy has a network of its own.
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
run /usr/bin/ande init cluster --mode raft --block-time 1s --dir /tmp/cluster http://10.0.0.1:8545 >"$ANDE_TRY_DIR/init.log" 2>&1 ||
    { cat "$ANDE_TRY_DIR/init.log" >&2; exit 1; }
rm -rf "$root/etc/ande"
mv "$root/tmp/cluster/node-1" "$root/etc/ande"
chmod 755 "$root/etc/ande"
grep -q '0\.0\.0\.0' "$root/etc/ande/node.toml"

units=$root/etc/systemd/system
cat >"$units/try.target" <<'UNIT'
[Unit]
Requires=ande-node.service try.service
UNIT
cat >"$units/try.service" <<'UNIT'
[Service]
Type=oneshot
ExecStart=/bin/bash /try.sh
StandardOutput=file:/try.log
StandardError=file:/try.log
UNIT
cat >"$root/try.sh" <<'TRY'
for _ in $(seq 60); do
    answer=$(curl -s -m 2 -H 'content-type: application/json' \
        -d '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}' http://127.0.0.1:8545)
    case $answer in *'"0x0"'*) ;; *result*)
        echo "the service makes blocks: $answer"
        grep -E 'Seccomp:|NoNewPrivs:|CapEff:' "/proc/$(pidof ande-node)/status"
        touch /works
        break ;;
    esac
    sleep 1
done
# Without keys the same unit follows, on the data that it has.
sed -i '/^\[keys\]/,/^$/d' /etc/ande/node.toml
rm /etc/ande/*.key
install -D /usr/share/doc/ande/follower.conf /etc/systemd/system/ande-node.service.d/follower.conf
systemctl daemon-reload
systemctl restart ande-node
for _ in $(seq 30); do
    phase=$(curl -s -m 2 http://127.0.0.1:9090/status | tr -d ' \n' | grep -o '"phase":"following"') && [ -e /works ] && {
        echo "without keys it follows: $phase"
        touch /passed
        break
    }
    sleep 1
done
[ -e /passed ] || journalctl --no-pager -u ande-node | tail -n 40
systemctl --force poweroff
TRY
timeout -s KILL 150 systemd-nspawn --directory="$root" --boot --private-network --register=no --keep-unit \
    --console=pipe --machine=ande-try systemd.unit=try.target </dev/null >"$ANDE_TRY_DIR/boot.log" 2>&1 || true
cat "$root/try.log" 2>/dev/null || cat "$ANDE_TRY_DIR/boot.log"
[ -e "$root/passed" ]
