//! Alerts about a node's remote signer.

use super::NODE_4;
use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeSignerDown",
        severity: Page,
        expr: "ande_signer_down == 1",
        hold: "30s",
        summary: "{{ $labels.instance }} cannot vote because its remote signer is down",
        meaning: "The node cannot reach its remote signer, or the signer cannot sign. The node \
                  follows the chain, and votes again by itself when the signer is back. Unless the \
                  signer serves another node, the validator is missing and risks being jailed.",
        look: &[
            "curl -s $OPS/status | jq .remote_signer",
            "grep signer $LOG | tail -n 20",
            "promtool query instant $PROM 'ande:validators:missing'",
        ],
        act: &[
            "Run `ande signer status --config node.toml` on the node to see the cause. On the \
             signer's machine, read `journalctl -u ande-signer`.",
            "If the signer has exited, start it. Exit code 77 means that it rejected its key, its \
             PIN or a slashing protection file. Fix that cause first, because a token locks itself \
             after a few wrong PINs.",
            "If there is no connection, check the firewall and compare `[signer]` in `node.toml` \
             with `signer.toml`. `signer.id` must be the ID that `ande-signer show` prints, and \
             `nodes` must list the node's ID.",
            "If the signer cannot write or cannot use its token, free disk space or reconnect the \
             token. The signer needs no restart.",
            "If the signer's machine is lost, [rotate to a new key](../validators/rotate-keys.md). \
             Never run a second [signer](../validators/remote-signer.md) with the same key.",
        ],
        hides: &["AndeQuorumAtRisk", "AndeRoundChurn"],
        cases: &[Case {
            set: &[
                ("ande_signer_down{job=\"sequencer\",instance=\"node-4\"}", "0x20 1x180"),
                (
                    "ande_consensus_is_validator{job=\"sequencer\",instance=\"node-4\"}",
                    "1x20 0x180",
                ),
                ("ande_p2p_peers_count{job=\"sequencer\",instance=\"node-4\"}", "3x20 0x180"),
            ],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
    Alert {
        name: "AndeSignerRejects",
        severity: Ticket,
        expr: "increase(ande_signer_rejections_total[2m]) > 0",
        hold: "5m",
        summary: "the remote signer keeps rejecting requests of {{ $labels.instance }}",
        meaning: "The signer's slashing protection has rejected votes or checkpoints of this node \
                  for several minutes. The node abstains each time, so the validator cannot be \
                  slashed for these requests. A few rejections after a restart or a failover are \
                  harmless and do not trigger this alert.",
        look: &[
            "grep 'slashing protection' $LOG | tail -n 20",
            "promtool query instant $PROM 'ande:chain_height:behind'",
        ],
        act: &[
            "Read the reasons in `journalctl -u ande-signer` on the signer's machine.",
            "If the node is behind the heights that the validator has voted for, let it catch up. \
             See AndeNodeStuck.",
            "If the node keeps requesting conflicting votes, it has a bug or an intruder. Keep \
             both logs, and stop the node so that a standby can take over.",
            "Never delete the signer's [slashing protection](../validators/slashing-protection.md) \
             files to end the rejections.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_signer_rejections_total{job=\"sequencer\",instance=\"node-4\"}",
                "0+1x200",
            )],
            down: &[],
            at: "10m",
            fires: &[NODE_4],
            also: &[],
        }],
    },
];
