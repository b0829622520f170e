//! Facts derived from the status responses of all nodes.

use alloy::primitives::Address;
use ande_primitives::QuorumFraction;

use super::{
    clocks,
    format::{named, time},
    missing::Missing,
};
use crate::nodes::{Asked, NodeStatus};

/// Returns a node's consensus height and round.
pub(super) const fn progress(node: &NodeStatus) -> (u64, u32) {
    (node.consensus.height, node.consensus.round)
}

/// The status responses and the facts derived from them.
pub(super) struct Facts<'a> {
    pub(super) nodes: &'a [Asked],
    pub(super) answers: &'a [&'a NodeStatus],
    /// The node with the highest height and round.
    pub(super) best: &'a NodeStatus,
    pub(super) missing: Vec<Missing<'a>>,
    /// How far the latest block is ahead of the clocks, if too far.
    pub(super) ahead: Option<u64>,
}

impl Facts<'_> {
    /// Returns the fraction of the weight that forms a quorum.
    pub(super) fn quorum(&self) -> QuorumFraction {
        self.best.consensus.quorum.unwrap_or(QuorumFraction::TWO_THIRDS)
    }

    /// Describes each node's connections if no node is connected to a quorum.
    pub(super) fn partition(&self, quorum: QuorumFraction, total: u64) -> Option<String> {
        let mut groups = Vec::new();
        for node in self.answers {
            let own = node.validators().iter().find(|it| Some(it.signer) == node.node.signer);
            let Some(own) = own.filter(|own| own.connected.is_some()) else { continue };
            let there = || node.validators().iter().filter(|it| it.connected == Some(true));
            if quorum.is_reached(there().map(|it| it.weight).fold(0, u64::saturating_add), total) {
                return None;
            }
            let others: Vec<String> =
                there().filter(|it| it.id != own.id).map(|it| it.id.to_string()).collect();
            let others = if others.is_empty() { "nobody".to_owned() } else { others.join(", ") };
            groups.push(format!("{} is connected to {others}", named(own)));
        }
        (!groups.is_empty()).then(|| groups.join(", "))
    }

    /// Lists the validators that do not participate, with the reasons.
    pub(super) fn who(&self) -> String {
        let each = |it: &Missing<'_>| format!("{} {}", named(it.validator), it.why);
        self.missing.iter().map(each).collect::<Vec<_>>().join(", ")
    }

    /// Describes the running consensus timeout.
    pub(super) fn timer(&self) -> String {
        let best = self.best;
        let consensus = &best.consensus;
        let Some(elapsed) = consensus.round_ms else {
            return "no round has started".to_owned();
        };
        let same = self.answers.iter().filter(|node| progress(node) == progress(best));
        let wait = consensus.proposer_wait_ms;
        let voting = "voting has no timeout until a quorum has voted";
        if same.clone().any(|node| node.consensus.proposal) {
            return format!("the proposal arrived; {voting}; the round is {} old", time(elapsed));
        }
        let proposer = self.validator(consensus.proposer);
        if elapsed > wait {
            let ago = time(elapsed - wait);
            return format!(
                "the propose timeout of {} for {proposer} expired {ago} ago; {voting}",
                time(wait)
            );
        }
        format!(
            "propose timeout of {}, {} elapsed, waiting for {proposer}",
            time(wait),
            time(elapsed)
        )
    }

    /// Lists the nodes whose clocks differ from the median.
    pub(super) fn clock_skew(&self) -> Option<String> {
        clocks::skew(self.nodes, self.answers)
    }

    fn validator(&self, signer: Option<Address>) -> String {
        let known = self.best.validators().iter().find(|it| Some(it.signer) == signer);
        known.map_or_else(|| "an unknown proposer".to_owned(), named)
    }
}
