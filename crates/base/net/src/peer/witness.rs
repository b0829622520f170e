//! The part of a hello in which a node reports what it has seen of the validator that asks.
//!
//! The request names that validator in its query.

use std::sync::LazyLock;

use alloy_primitives::Address;
use ande_primitives::{NodeId, Signature, Vote};
use serde::{Deserialize, Serialize};

use crate::peer::Hello;

/// Distinguishes this process from others with the same node key.
static PROCESS: LazyLock<u64> = LazyLock::new(rand::random);

/// The validator that a request asks about.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct Subject {
    /// The address of its validator key.
    pub signer: Address,
    /// Its node id.
    pub node: NodeId,
}

/// A node's observations of a [`Subject`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Witness {
    /// The highest vote of the validator key. The requester must verify the signature.
    pub vote: Option<(Vote, Signature)>,
    /// Whether the node has a consensus connection to the subject's node id.
    pub is_connected: bool,
    /// The process that responded.
    process: u64,
}

impl Witness {
    /// Creates a report of this process.
    #[must_use]
    pub fn new(vote: Option<(Vote, Signature)>, is_connected: bool) -> Self {
        Self { vote, is_connected, process: *PROCESS }
    }

    /// Whether this process has made the report.
    #[must_use]
    pub fn is_own(&self) -> bool {
        self.process == *PROCESS
    }
}

/// The body of a hello response.
#[derive(Serialize)]
pub(crate) struct Greeting {
    #[serde(flatten)]
    pub(crate) hello: Hello,
    #[serde(flatten)]
    pub(crate) report: Report,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Report {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) witness: Option<Witness>,
}
