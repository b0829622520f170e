#!/usr/bin/env bash
# Installs the Debian package into an empty root, which gets nothing else but the files that the package
# depends on, and runs a network of three nodes there.
#
#   deploy/try-package.sh target/dist/ande_0.4.0_amd64.deb
#
# Needs root and dpkg. Nothing of this machine's system is changed; the network is one of its own.
set -euo pipefail
package=$(readlink -f "${1:?usage: deploy/try-package.sh PACKAGE}")
if [ -z "${ANDE_TRY_DIR:-}" ]; then
    ANDE_TRY_DIR=$(mktemp -d)
    export ANDE_TRY_DIR
    trap 'rm -rf "$ANDE_TRY_DIR"' EXIT
    unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$package"
    exit
fi

root=$ANDE_TRY_DIR/root
mkdir -p "$root"/{dev,proc,tmp,var/lib/dpkg/{info,updates}}
touch "$root/var/lib/dpkg/status"
dpkg --root="$root" --force-depends --force-not-root --force-script-chrootless --install "$package" >"$ANDE_TRY_DIR/dpkg.log" 2>&1 ||
    { cat "$ANDE_TRY_DIR/dpkg.log" >&2; exit 1; }
# Instead of the packages that it depends on, which come over the network: their files.
ldd "$root"/usr/bin/* | grep -o '/[^ ]*\.so[^ ]*' | sort -u |
    while read -r file; do install -D "$(readlink -f "$file")" "$root$file"; done
install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/ca-certificates.crt"
# What every machine has.
echo 'nameserver 127.0.0.1' >"$root/etc/resolv.conf"
mount -t proc proc "$root/proc"
touch "$root/dev/null" "$root/dev/urandom"
mount --bind /dev/null "$root/dev/null"
mount --bind /dev/urandom "$root/dev/urandom"
ip link set lo up

run() { env -i HOME=/tmp PATH=/usr/sbin:/usr/bin chroot "$root" "$@"; }
run /usr/bin/ande --version
run /usr/bin/ande-node --version
run /usr/bin/ande-signer --version
run /usr/bin/ande devnet --dir /tmp/devnet --mode raft --exit-after 20s --load 5 2>&1 | tee "$ANDE_TRY_DIR/devnet.log"
# The command starts again what has ended, and only counts what was refused.
if grep -q ' ended with ' "$ANDE_TRY_DIR/devnet.log" ||
    ! grep -Eq 'load: [1-9][0-9]* acknowledged, 0 rejected, 0 without response' "$ANDE_TRY_DIR/devnet.log"; then
    echo "try-package: a node has ended, or did not take the load" >&2
    exit 1
fi
run /usr/bin/ande init testnet --dir /tmp/testnet | grep -q '^Portal: http' ||
    { echo "try-package: ande does not find the packaged portal" >&2; exit 1; }
for file in usr/lib/systemd/system/ande-{node,signer}.service usr/share/man/man1/ande.1.gz \
    usr/share/bash-completion/completions/ande usr/share/doc/ande/copyright usr/share/ande/portal/index.html; do
    [ -s "$root/$file" ] || { echo "try-package: the package has no $file" >&2; exit 1; }
done
