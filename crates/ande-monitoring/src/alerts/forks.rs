//! Changes of the rules.

use crate::{Alert, Case, Severity::*};

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeForkNotReady",
        severity: Ticket,
        expr: "min by (validator) (ande_fork_unready_timestamp_seconds > 0) - time() < 7 * 86400",
        hold: "0s",
        summary: "{{ $labels.validator }} would not follow a fork that begins within a week",
        meaning: "Its program does not know the fork, or its genesis file has no time or another one for \
                  it. It stops voting at the fork, and counts as one of those that may fail.",
        look: &["curl -s $OPS/status | jq .forks.upgrades"],
        act: &[
            "Tell its operator: `ande doctor` on that machine says what is missing.",
            "Without `has_quorum` a fork of the genesis file stops the chain: move its time in all files, or take it out. A fork that the contract has announced waits by itself.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_fork_unready_timestamp_seconds{job=\"sequencer\",instance=\"node-1\",validator=\"node-4\"}",
                "500000x40",
            )],
            down: &[],
            at: "5m",
            fires: &[&[("validator", "node-4")]],
            also: &[],
        },
    },
    Alert {
        name: "AndeStopsAtFork",
        severity: Page,
        expr: "(ande_fork_stop_timestamp_seconds > 0) - time() < 86400",
        hold: "1m",
        summary: "{{ $labels.instance }} stops voting at a fork within a day, or has stopped",
        meaning: "Its program does not know the fork, or too few validators have the same rules as it \
                  from then on. It takes no block of that time, and loses nothing.",
        look: &["curl -s $OPS/status | jq .forks"],
        act: &[
            "Do what `stop.reason` says: a newer program, or the same times in all genesis files. Then start the node again; it catches up by itself.",
        ],
        hides: &[],
        case: Case {
            set: &[(
                "ande_fork_stop_timestamp_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "80000x40",
            )],
            down: &[],
            at: "5m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4")]],
            also: &[],
        },
    },
];
