//! The alerts.
//!
//! A condition gets an alert only if a person must act on it. Conditions that the same person
//! handles with the same runbook share an alert. Early warnings belong on the dashboards.

mod attesters;
mod bridge;
mod chain;
mod edge;
mod fees;
mod forks;
mod nodes;
mod settlement;
mod signer;

use crate::Alert;

/// The labels of the node that most test cases break.
const NODE_4: &[(&str, &str)] = &[("job", "sequencer"), ("instance", "node-4")];

/// The alerts by group.
pub const ALERTS: &[(&str, &[Alert])] = &[
    ("nodes", nodes::ALERTS),
    ("signer", signer::ALERTS),
    ("chain", chain::ALERTS),
    ("forks", forks::ALERTS),
    ("settlement", settlement::ALERTS),
    ("fees", fees::ALERTS),
    ("bridge", bridge::ALERTS),
    ("attesters", attesters::ALERTS),
    ("edge", edge::ALERTS),
];

/// Returns the alerts of all groups.
pub(crate) fn all() -> impl Iterator<Item = &'static Alert> {
    ALERTS.iter().flat_map(|(_, alerts)| *alerts)
}
