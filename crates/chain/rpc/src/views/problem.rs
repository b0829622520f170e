//! A problem of a node, as `/readyz`, the status page and the CLI show it.

use serde::{Deserialize, Serialize};

use crate::context::Audience;

/// The check that found a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Check {
    /// The database does not respond.
    Db,
    /// The consensus engine has not started, has stopped, or has no block source.
    Engine,
    /// No block source and no quorum has confirmed the head since the node started.
    Head,
    /// The node is too far behind.
    Synced,
    /// The other validators reject the node's clock.
    Clock,
    /// The node is about to stop, or an operator took it out of the load balancer.
    Draining,
    /// The validator is not connected to a quorum, or without a seat to any peer.
    Quorum,
    /// The signer or slashing protection does not sign the validator's votes.
    Signer,
    /// The node rejects every transaction, and is not configured to.
    Transactions,
    /// The node is read-only, or its mempool is full.
    Mempool,
    /// An operator has paused the node.
    Paused,
    /// The external execution client does not work.
    ExecutionClient,
    /// The node does not accept the next block.
    Block,
    /// The node stops at a hard fork.
    Fork,
    /// The next validator set is not final.
    ValidatorSet,
    /// No other validator keeps the node's next block.
    History,
    /// L1 was not read recently.
    L1,
    /// The L1 endpoints respond, but do not serve everything that the node needs.
    L1Endpoints,
    /// The contract rejects the next batch, or that batch is late.
    Batch,
    /// A check of a newer version.
    #[serde(other)]
    Unknown,
}

/// The effect of a problem, from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// The node is ready.
    Warning,
    /// The node is not ready, but stays in the load balancer because it serves reads. These
    /// problems often affect all nodes at once, so removing the nodes would cause an outage.
    Degraded,
    /// The node is not ready, and must get no clients.
    Down,
}

impl Check {
    const fn severity(self) -> Severity {
        match self {
            Self::Db | Self::Engine | Self::Head | Self::Synced | Self::Clock | Self::Draining => {
                Severity::Down
            }
            Self::Quorum | Self::Signer | Self::Transactions => Severity::Degraded,
            Self::Mempool
            | Self::Paused
            | Self::ExecutionClient
            | Self::Block
            | Self::Fork
            | Self::ValidatorSet
            | Self::History
            | Self::L1
            | Self::L1Endpoints
            | Self::Batch
            | Self::Unknown => Severity::Warning,
        }
    }
}

/// A failed check, with its cause and remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The check that failed.
    pub check: Check,
    /// The effect on readiness.
    pub severity: Severity,
    /// A description of the problem.
    pub what: String,
    /// The remedy for the operator.
    pub remedy: String,
}

impl Problem {
    /// Whether the problem makes the node not ready.
    #[must_use]
    pub fn is_fault(&self) -> bool {
        self.severity > Severity::Warning
    }
}

/// Collects the problems of a node for one audience.
pub(super) struct Problems {
    audience: Audience,
    pub(super) found: Vec<Problem>,
}

impl Problems {
    pub(super) const fn new(audience: Audience) -> Self {
        Self { audience, found: Vec::new() }
    }

    /// Adds a problem whose text is public.
    pub(super) fn add(&mut self, check: Check, what: impl Into<String>, remedy: &str) {
        let (severity, what, remedy) = (check.severity(), what.into(), remedy.to_owned());
        self.found.push(Problem { check, severity, what, remedy });
    }

    /// Adds a problem with the error of another component. Only operators see `cause`, because it
    /// may name L1 providers, private addresses or files.
    pub(super) fn add_caused(&mut self, check: Check, what: &str, cause: &str, remedy: &str) {
        match self.audience {
            Audience::Operator => self.add(check, format!("{what}: {cause}"), remedy),
            Audience::Public => self.add(check, what, remedy),
        }
    }
}
