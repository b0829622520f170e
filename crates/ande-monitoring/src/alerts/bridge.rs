//! Value between the chains.

use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeBridgeForged",
        severity: Page,
        expr: "max(ande_bridge_mismatches_total) > 0 \
               or min(min_over_time(ande_bridge_unverified_roots[20s]) and ande_l1_up == 1) > 0",
        hold: "0s",
        summary: "The bridge may pay for something that never happened: wake the guardian",
        meaning: "An accepted batch or a recorded root is not of this chain, a block has a deposit that nobody \
                  made, or none of these nodes has the block of a recorded root. That is a forgery by two \
                  thirds of the stake, or a bug. The bridge pays when its delay is over.",
        look: &[
            "curl -s $OPS/metrics | grep -e ande_bridge_mismatches_total -e ande_bridge_unverified_roots",
        ],
        act: &[
            "Follow [the guardian's night](../guardian.md): pause first, understand later.",
            "Without a mismatch, nodes that all catch up cause it too. It ends when one of them has.",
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
        summary: "No root was recorded for three hours, and withdrawals wait for one",
        meaning: "Their delay has not begun: batches are not accepted, the bridge is paused, or no validator \
                  can pay for `record`.",
        look: &["curl -s $OPS/status | jq .settlement"],
        act: &[
            "`ande bridge status` shows a pause. `ande bridge claim` records the root with any key.",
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
