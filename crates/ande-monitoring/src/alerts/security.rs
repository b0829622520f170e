//! Alerts about faulty cryptography and misbehaving peers.

use crate::{Alert, Case, Severity::*};

const NODE_2: &[(&str, &str)] = &[("job", "sequencer"), ("instance", "node-2")];

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeCryptoMismatch",
        severity: Page,
        expr: "ande_crypto_mismatches_total > 0",
        hold: "0s",
        summary: "the optimized cryptography of {{ $labels.instance }} gave a wrong result",
        meaning: "A known-answer test failed, or a reference library disagreed with the node's own code for \
                  signature recovery, Keccak or KZG proofs. The node has switched to the reference libraries \
                  until it restarts. The cause is a bug or a faulty CPU. Signers are only sampled, so the node \
                  may have accepted wrong ones before it noticed.",
        look: &[
            "grep -e 'optimized cryptography' -e 'cryptographic backends' $LOG",
            "promtool query instant $PROM 'ande_crypto_backend_info'",
        ],
        act: &[
            "Set `simd = false` in the [`[crypto]`](../config.md#crypto) section and restart the node. The restart \
             also clears its cache of senders, and ends this alert.",
            "Do the same on every node with the same CPU model, one node at a time.",
            "Check the chain with `ande verify-l1`, using that configuration. If it fails and the \
             chain has a bridge, [alert the guardian](../chain-owners/bridge-incident.md).",
            "Report the log lines, the CPU model and the version as a [security issue](../../SECURITY.md).",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_crypto_mismatches_total{job=\"sequencer\",instance=\"node-2\"}", "1x40")],
            down: &[],
            at: "1m",
            fires: &[NODE_2],
            also: &[],
        },
    },
    Alert {
        name: "AndePeerBanned",
        severity: Ticket,
        expr: "increase(ande_p2p_bans_total[15m]) > 0",
        hold: "0s",
        summary: "{{ $labels.instance }} disconnected a misbehaving consensus peer",
        meaning: "A peer sent invalid consensus messages or flooded the node, and the node disconnected it. \
                  The peer is broken, misconfigured or hostile. If the peer is a validator, the chain may \
                  miss its votes and proposals.",
        look: &[
            "grep 'disconnecting a misbehaving peer' $LOG | tail -n 20",
            "promtool query instant $PROM 'increase(ande_p2p_bans_total[1h])'",
        ],
        act: &[
            "The log line names the peer. If several nodes name the same peer, ask its operator to check \
             its version and configuration.",
            "If one node disconnects many peers and no other node does, check the version and configuration of \
             that node instead.",
            "If a hostile peer keeps coming back, block its address in the firewall of the consensus port.",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_p2p_bans_total{job=\"sequencer\",instance=\"node-2\"}", "0x10 1x40")],
            down: &[],
            at: "5m",
            fires: &[NODE_2],
            also: &[],
        },
    },
];
