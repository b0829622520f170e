//! Alerts about the bridge between L1 and the rollup.

use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeBridgeForged",
        severity: Page,
        expr: "max(ande_bridge_mismatches_total) > 0 \
               or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0",
        hold: "0s",
        summary: "the bridge may pay out a forged withdrawal, so alert the guardian",
        meaning: "An accepted batch or a recorded withdrawal root does not match this chain, a \
                  block contains a deposit that was never made on L1, or no monitored node has the \
                  block of a recorded root. The cause is a forgery by two thirds of the stake, or \
                  a bug. The bridge pays out when the withdrawal delay ends.",
        look: &[
            "curl -s $OPS/metrics | grep -e ande_bridge_mismatches_total -e ande_bridge_unverified_roots",
        ],
        act: &[
            "Have the guardian pause the bridge before you investigate. Follow the [bridge \
             incident procedure](../chain-owners/bridge-incident.md).",
            "If `ande_bridge_mismatches_total` is 0, check whether all monitored nodes are \
             catching up. That also raises the alert, which then clears once one node has caught \
             up.",
        ],
        hides: &[],
        case: Case {
            set: &[("ande_bridge_mismatches_total{job=\"sequencer\",instance=\"node-2\"}", "1x40")],
            down: &[],
            at: "1m",
            fires: &[&[]],
            also: &[],
        },
    },
    Alert {
        name: "AndeWithdrawalsWait",
        severity: Ticket,
        expr: "max(ande_bridge_unrecorded_age_seconds) > 3 * 3600",
        hold: "1m",
        summary: "withdrawals have waited three hours for a root to be recorded on L1",
        meaning: "The withdrawal delay starts only when a root is recorded. Batches are not being \
                  accepted, the bridge is paused, or no validator can pay for the `record` \
                  transaction.",
        look: &["curl -s $OPS/status | jq .settlement"],
        act: &[
            "Run `ande bridge status` to see whether the bridge is paused.",
            "If batches are not being accepted, see AndeBatchLag.",
            "Otherwise run `ande bridge claim`, which records the root with any funded key.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_bridge_unrecorded_age_seconds{job=\"sequencer\",instance=\"node-2\"}",
                "11000x40",
            )],
            down: &[],
            at: "5m",
            fires: &[&[]],
            also: &[],
        },
    },
];
