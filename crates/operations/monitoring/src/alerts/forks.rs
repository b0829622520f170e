//! Alerts about readiness for hard forks.

use crate::{Alert, Case, Severity::*};

const CHANGES: &str = "A name that starts with `fees`, `gaslimit` or `params` is the hash of a \
                       [change of parameters](../chain-owners/parameters.md). If the change is on \
                       L1, the node must read L1, and its log says why it does not signal. \
                       Otherwise give all nodes the same `config.fees`, `config.gasLimits` and \
                       `config.parameters` in their genesis files.";

pub(super) const ALERTS: &[Alert] = &[
    Alert {
        name: "AndeForkNotReady",
        severity: Ticket,
        expr: "min by (validator) (ande_fork_unready_timestamp_seconds > 0) - time() < 7 * 86400",
        // Validators learn of a lock-in a few seconds apart.
        hold: "15s",
        summary: "{{ $labels.validator }} is not ready for a hard fork that activates within a \
                  week",
        meaning: "The validator's version does not support the fork, or its genesis file has a \
                  different activation time or none. The validator will stop voting at the fork, \
                  which reduces fault tolerance. A scheduled change of parameters \
                  counts as a fork.",
        look: &["curl -s $OPS/status | jq .forks.upgrades"],
        act: &[
            "Tell the validator's operator. `ande doctor` on that machine reports what is missing.",
            CHANGES,
            "If `has_quorum` is false, a fork that is scheduled in the genesis file will stall the \
             chain. Postpone or remove the fork in the genesis file of every node. A fork that the \
             contract announced waits for a quorum by itself. See [Hard \
             forks](../chain-owners/hard-forks.md).",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_fork_unready_timestamp_seconds{job=\"sequencer\",instance=\"node-1\",validator=\"node-4\"}",
                "500000x40",
            )],
            down: &[],
            at: "5m",
            fires: &[&[("validator", "node-4")]],
            also: &[],
        }],
    },
    Alert {
        name: "AndeStopsAtFork",
        severity: Page,
        expr: "(ande_fork_stop_timestamp_seconds > 0) - time() < 86400",
        hold: "1m",
        summary: "{{ $labels.instance }} will stop voting at a hard fork within a day, or has \
                  already stopped",
        meaning: "The node's version does not support the fork, or too few validators share the \
                  node's rules after the fork. The node accepts no block from the activation time \
                  on. It loses no data. A scheduled change of parameters counts as a \
                  fork.",
        look: &["curl -s $OPS/status | jq .forks"],
        act: &[
            "Read `stop.reason` in the node's status.",
            "Do what it says: install a newer version, or set the same activation times in all \
             genesis files.",
            CHANGES,
            "Restart the node. It catches up automatically.",
        ],
        hides: &[],
        cases: &[Case {
            set: &[(
                "ande_fork_stop_timestamp_seconds{job=\"sequencer\",instance=\"node-4\"}",
                "80000x40",
            )],
            down: &[],
            at: "5m",
            fires: &[&[("job", "sequencer"), ("instance", "node-4")]],
            also: &[],
        }],
    },
];
