//! Liveness of proposers: which proposer this node is waiting for, and which nodes are offline.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use alloy_primitives::Address;
use ande_consensus_api::StartHeight;
use ande_primitives::{Height, NodeId, QuorumFraction, Round};

use super::delays::Delays;
use crate::{Timing, wire::Pass};

/// Another validator that proposes in round 0 of the next or the running height.
#[derive(Debug)]
pub(super) struct Awaited {
    pub height: Height,
    pub proposer: Address,
    pub quorum: QuorumFraction,
    /// When this node became ready for the height.
    pub since: Option<Instant>,
    /// When the proposer's last signed message of this height, or its last block part, arrived.
    pub heard: Option<Instant>,
    pub has_block: bool,
    /// Whether a [`Report::Waited`](super::state::Report::Waited) is scheduled.
    pub is_timed: bool,
    /// Number of rounds that get no block because the proposer transfers leadership.
    pub passed: u32,
}

impl Awaited {
    /// Whether further messages from the proposer still affect the wait.
    pub(super) const fn is_open(&self) -> bool {
        self.heard.is_none() || self.quorum.is_majority() && !self.has_block
    }

    pub(super) fn silence(&self) -> Duration {
        self.heard.max(self.since).map_or(Duration::ZERO, |last| last.elapsed())
    }

    /// Returns how much longer the proposer may stay silent, or `None` if the wait is over. The
    /// total wait never exceeds the propose timeout, whatever the proposer sends.
    pub(super) fn left(&self, patience: Duration, timing: &Timing) -> Option<Duration> {
        let whole = timing.propose_timeout.saturating_sub(self.since?.elapsed());
        let left = patience.saturating_sub(self.silence()).min(whole);
        (!left.is_zero()).then_some(left)
    }
}

/// State of the failure detector for proposers.
#[derive(Debug, Default)]
pub(super) struct Proposers {
    pub awaited: Option<Awaited>,
    pub delays: Delays,
    /// Nodes whose connection closed, each with the highest height for which it may have sent
    /// messages before that.
    pub gone: HashMap<NodeId, Height>,
}

impl Proposers {
    /// Starts waiting for the proposer of the next height, if `me` votes there and does not
    /// propose.
    pub(super) fn expect(&mut self, start: &StartHeight, me: Address) {
        let (height, proposer) = (start.height, start.proposer(Round(0)));
        let waits = proposer != me && start.set.committee.get(me).is_some();
        self.awaited = waits.then_some(Awaited {
            height,
            proposer,
            quorum: start.set.quorum,
            since: None,
            heard: None,
            has_block: false,
            is_timed: false,
            passed: 0,
        });
    }

    /// Handles a pass. Where members may be Byzantine, a proposer can give up only its own round.
    pub(super) fn on_pass(&mut self, pass: &Pass, signer: Address) {
        if let Some(awaited) = &mut self.awaited
            && (awaited.height, awaited.proposer) == (pass.height, signer)
        {
            let may_choose = awaited.quorum.is_majority();
            awaited.passed = if may_choose { pass.rounds } else { pass.rounds.min(1) };
        }
    }

    /// Stops waiting, because the others have decided the next height.
    pub(super) fn expect_nobody(&mut self) {
        self.awaited = None;
    }

    /// Whether this node still waits for a message from the proposer of this height.
    pub(super) fn is_awaited(&self, height: Height) -> bool {
        self.awaited.as_ref().is_some_and(|awaited| awaited.height == height && awaited.is_open())
    }

    pub(super) fn is_heard(&self, height: Height) -> bool {
        self.awaited.as_ref().is_some_and(|it| it.height == height && it.heard.is_some())
    }

    pub(super) fn on_connection(&mut self, node: NodeId, connected: bool, height: Height) {
        if connected {
            self.gone.remove(&node);
        } else {
            self.gone.insert(node, height.next());
        }
    }
}
