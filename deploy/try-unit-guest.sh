#!/usr/bin/env bash
# The steps that try-unit.sh runs as root inside its container, while ande-node.service starts.
set -euo pipefail
trap '[ -e /passed ] || journalctl --no-pager -n 60 -u ande-node -u ande-signer; systemctl --force poweroff' EXIT
config=/etc/ande/node.toml
restart='systemctl restart ande-node'

# await STATE COMMAND...: waits up to a minute for the command to succeed.
await() {
    local state=$1 deadline=$((SECONDS + 60))
    shift
    until "$@" >/dev/null 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || { echo "timed out waiting until $state"; return 1; }
        sleep 0.1
    done
    echo "$state"
}
metric() { curl -sf -m 2 http://127.0.0.1:9090/metrics | awk -v name="$1" '$1 == name { print $2 }'; }
exceeds() { [ "$(metric "$1")" -gt "$2" ]; }
follows() { curl -sf -m 2 http://127.0.0.1:9090/status | jq -e '.consensus.phase == "following"'; }
makes_block() {
    await "the node votes $1" exceeds ande_consensus_is_validator 0
    await "the node makes a block $1" exceeds ande_chain_block_height "$(metric ande_chain_block_height)"
}
restrictions() { grep -E 'Seccomp:|NoNewPrivs:|CapEff:' "/proc/$(pidof "$1")/status"; }

makes_block "with its key file"
restrictions ande-node
# From its next start on, the node can read its configuration only as a credential.
chmod 600 "$config"

# The test node gets the tips of its blocks at the validator's address, so the move needs --force.
move=(ande signer move --config "$config" --listen 127.0.0.1:26659 --force --restart-with "$restart")
read -ra init < <("${move[@]}" --dry-run --json | jq -r .init)
id=$("${init[@]}" --json | jq -r .id)
systemctl start ande-signer
key=$(cat /etc/ande/validator.key)
"${move[@]}" --id "$id"
if grep -rlF "$key" /etc/ande "/proc/$(pidof ande-node)/root/run/credentials/ande-node.service"; then
    echo "the node can still read the key"
    exit 1
fi
makes_block "with the signer"
restrictions ande-signer
$restart
makes_block "after a restart"
await "the signer has signed" exceeds ande_signer_signatures_total 0

ande-signer allow-export
ande signer move-back --config "$config" --restart-with "$restart"
systemctl stop ande-signer
makes_block "after the move back"

# Without keys the node's unit follows, on the data that it has.
sed -i '/^\[keys\]/,/^$/d' "$config"
rm /etc/ande/*.key
install -D /usr/share/doc/ande/follower.conf /etc/systemd/system/ande-node.service.d/follower.conf
systemctl daemon-reload
$restart
await "the node follows without keys" follows

# The commented lines of the signer's unit give it a keystore or a token.
mkdir /etc/systemd/system/ande-signer.service.d
{ echo '[Service]'; sed -n 's/^#\([A-Z]\)/\1/p' /usr/lib/systemd/system/ande-signer.service; } \
    >/etc/systemd/system/ande-signer.service.d/override.conf
systemctl daemon-reload
(umask 077 && echo 'correct horse' >/etc/ande/signer.password && echo 1234 >/etc/ande/signer.pin)
has_loaded() { journalctl -u ande-signer --grep "key loaded.*$1"; }
# new_signer STORE OPTION...: starts a signer with a new key, and then deletes its files.
new_signer() {
    "${init[@]}" --new-key "${@:2}"
    systemctl start ande-signer
    await "the signer loads a key from its $1 store" has_loaded "$1"
    systemctl stop ande-signer
    rm -r /var/lib/{,private/}ande-signer
}
rm -r /var/lib/{,private/}ande-signer
new_signer keystore --password-file /etc/ande/signer.password

export SOFTHSM2_CONF=/var/lib/ande-signer/softhsm2.conf
mkdir -p /var/lib/ande-signer/tokens
echo 'directories.tokendir = /var/lib/ande-signer/tokens' >"$SOFTHSM2_CONF"
softhsm2-util --init-token --free --label ande --pin 1234 --so-pin 5678
new_signer pkcs11 --pkcs11-module /usr/lib/softhsm/libsofthsm2.so --token ande --pin-file /etc/ande/signer.pin
touch /passed
