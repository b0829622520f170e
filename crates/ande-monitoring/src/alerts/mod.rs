//! The alerts.

mod attesters;
mod bridge;
mod chain;
mod edge;
mod fees;
mod forks;
mod nodes;
mod security;
mod settlement;
mod signer;

use crate::Alert;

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
    ("security", security::ALERTS),
    ("edge", edge::ALERTS),
];

/// All of them.
pub(crate) fn all() -> impl Iterator<Item = &'static Alert> {
    ALERTS.iter().flat_map(|(_, alerts)| *alerts)
}
