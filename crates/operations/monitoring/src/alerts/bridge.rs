//! Alerts about the bridge between L1 and the rollup.

use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeBridgeForged",
        severity: Page,
        expr: "max(ande_bridge_mismatches_total) > 0 \
               or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0",
        hold: "0s",
        summary: "validators may have forged a batch, a root or a deposit, so alert the guardian",
        meaning: "An accepted batch or a recorded withdrawal root does not match this chain, a \
                  block contains a deposit that was never made on L1 or omits a forced transaction \
                  that it consumed, or no monitored node has the block of a recorded root. The \
                  cause is a forgery by two thirds of the stake, or a bug. Attesters do not sign a \
                  forged root, so the bridge pays it only if their keys are compromised too.",
        look: &[
            "grep 'forgery detected' $LOG",
            "curl -s $OPS/metrics | grep -e ande_bridge_mismatches_total -e ande_bridge_unverified_roots",
            "ande bridge status --node $RPC --l1-rpc $L1",
        ],
        act: &[
            "If `ande_bridge_mismatches_total` is 0, check whether all monitored nodes are \
             catching up. That also raises the alert, which then clears once one node has caught \
             up.",
            "If the log says `forged root`, or a root stays unverified, that root was attested and \
             recorded. The guardian must call `strike(batchIndex)` for the oldest such record \
             before its delay ends, and again whenever somebody records it anew. If the \
             bridge has neither attesters nor `strike`, its guardian must pause it.",
            "Otherwise no forged root is recorded, and nothing needs to be paused. Keep the \
             attesters running with their data, and do not restart the node.",
            "In both cases follow the [bridge incident procedure](../chain-owners/bridge-incident.md).",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_bridge_mismatches_total{job=\"sequencer\",instance=\"node-2\"}", "1x40")],
            down: &[],
            at: "1m",
            fires: &[&[]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeWithdrawalsWait",
        severity: Page,
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600 \
               or sum(max by (attester) (ande_bridge_attester_up)) < max(ande_bridge_attester_threshold)",
        hold: "10m",
        summary: "withdrawals wait because the bridge records no roots",
        meaning: "Fewer attesters than the threshold sign, or withdrawals have waited three hours \
                  for a root to be recorded on L1. The withdrawal delay starts only with that \
                  record, and after 30 days without a record anyone can end the bridge.",
        look: &[
            "curl -s $OPS/status | jq .settlement",
            "grep 'an attester does not sign' $LOG | tail -n 5",
            "promtool query instant $PROM 'max by (attester) (ande_bridge_attester_up)'",
        ],
        act: &[
            "Run `ande bridge status` to see whether the bridge is paused.",
            "If batches are not being accepted, see AndeBatchLag.",
            "If an attester disagrees, see AndeAttesterDisagrees first.",
            "If no attester can be reached, check the validators' outgoing HTTP connections.",
            "If some attesters do not sign, alert their operators: see AndeAttesterLate. \
             Validators resume recording automatically.",
            "Otherwise run `ande bridge claim`, which records the root with any funded key.",
        ],
        hides: &[],
        cases: &[
            Case {
                set: &[(
                    "ande_bridge_unrecorded_age_seconds{job=\"sequencer\",instance=\"node-2\"}",
                    "11000x60",
                )],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
            Case {
                set: &[("ande_bridge_attester_threshold", "4x60")],
                down: &[],
                at: "12m",
                fires: &[&[]],
                also: &[],
            },
        ],
    },
    Alert {
        name: "AndeBridgeEndsSoon",
        severity: Page,
        expr: "max(ande_bridge_ends_in_seconds != 0) < 20 * 86400",
        hold: "5m",
        summary: "anyone can end the bridge in less than 20 days unless a newer root is recorded",
        meaning: "The block of the newest ready record is more than ten days old. At 30 days anyone \
                  can end the bridge permanently. Holders then exit with their balances at that \
                  block, and all later blocks are disregarded.",
        look: &[
            "ande bridge status --node $RPC --l1-rpc $L1",
            "grep 'cannot record a root' $LOG | tail -n 3",
        ],
        act: &[
            "Restore records: see AndeWithdrawalsWait. A new record counts only after the \
             withdrawal delay, and not if the guardian strikes it.",
            "If the chain cannot be recovered in time, tell users to prepare their exit.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_bridge_ends_in_seconds", "1700000x40")],
            down: &[],
            at: "7m",
            fires: &[&[]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeBridgeChangePending",
        severity: Ticket,
        expr: "max(ande_bridge_verifier_change_timestamp_seconds \
               + ande_bridge_successor_timestamp_seconds) > 0",
        hold: "1m",
        summary: "the owner has named a new verifier or a successor for the bridge",
        meaning: "After 60 days without a pause, the new verifier decides which roots are true, or \
                  the successor can take over all funds. A hostile contract in either role can \
                  take everything that users have not withdrawn by then.",
        look: &["ande bridge status --node $RPC --l1-rpc $L1"],
        act: &[
            "Confirm with the owner that the change is intended, and review the new contract.",
            "Announce the change and its date, so that users who distrust it can withdraw.",
            "The owner withdraws a change by calling `setVerifier` or `setSuccessor` with the zero \
             address.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[("ande_bridge_successor_timestamp_seconds", "5184000x40")],
            down: &[],
            at: "5m",
            fires: &[&[]],
            also: &[],
        }],
    },
];
