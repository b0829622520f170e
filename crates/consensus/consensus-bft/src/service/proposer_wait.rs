//! Failure detection for the proposer of round 0.
//!
//! A proposer sends a wake call when its height starts. The other validators are ready at the same
//! time and start the height when they receive that call. They skip the proposer without waiting
//! for the propose timeout if its connection has closed, or if it is silent for much longer than
//! recent proposers were.
//!
//! A validator that has too few samples of proposer delays also waits for a while, and then starts
//! the height with the rest of the timeout.
//!
//! With a majority quorum, validators keep waiting until the block arrives, and the proposer
//! repeats its wake call while it builds.

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use ande_consensus_api::{StartHeight, Successor};
use ande_primitives::{Height, NodeId, Round};
use tracing::debug;

use super::{
    Service,
    delays::head_start,
    proposers::Proposers,
    stake::is_quorum,
    state::{Report, StartPort},
};
use crate::timeouts::RoundTimeouts;

impl Service {
    /// Handles a message of this height that a validator signed. Returns true if the start of the
    /// height was waiting for that message.
    pub(super) fn on_heard(&mut self, height: Height, signer: Address) -> bool {
        let node = self.node_of(signer);
        let proposers = &mut self.state.proposers;
        if let Some(node) = node
            && proposers.gone.get(&node).is_some_and(|closed| height > *closed)
        {
            proposers.gone.remove(&node);
        }
        let awaited = proposers.awaited.as_mut().filter(|it| it.height == height);
        awaited.is_some_and(|it| it.proposer == signer) && self.on_sign_of_life()
    }

    /// Handles a block part from `publisher`, which shows that the publisher is still online.
    pub(super) fn on_progress(&mut self, publisher: NodeId) {
        let awaited = self.state.proposers.awaited.as_ref();
        if awaited
            .is_some_and(|it| it.heard.is_some() && self.node_of(it.proposer) == Some(publisher))
        {
            self.on_sign_of_life();
        }
    }

    /// Records a message from the awaited proposer. Returns true for its first message.
    fn on_sign_of_life(&mut self) -> bool {
        let Proposers { awaited, delays, .. } = &mut self.state.proposers;
        let Some(awaited) = awaited.as_mut().filter(|it| it.is_open()) else {
            return false;
        };
        let silence = awaited.silence();
        let is_first = awaited.heard.replace(Instant::now()).is_none();
        if is_first {
            debug!(height = awaited.height.0, delay = ?silence, "first message from the proposer received");
            delays.note(silence);
        } else {
            delays.note_again(silence);
        }
        is_first
    }

    /// Whether the next height, which is otherwise ready to start, still waits for its proposer.
    pub(super) fn waits_for_proposer(&mut self, own_work: bool) -> bool {
        let Some(awaited) = &mut self.state.proposers.awaited else { return false };
        let (height, is_new) = (awaited.height, awaited.since.is_none());
        awaited.since.get_or_insert_with(Instant::now);
        if awaited.heard.is_some() {
            return false;
        }
        let quorum = awaited.quorum;
        if is_new && own_work {
            self.call_if_silent(height);
        }
        // A majority quorum assumes that no member is Byzantine, so it needs no second call.
        if is_new && !quorum.is_majority() {
            let timing = &self.shared.config.timing.now();
            let patience = self.state.proposers.delays.patience(timing, quorum);
            self.call_if_unheard(height, patience.unwrap_or(timing.propose_timeout) / 2);
        }
        self.bears_silence()
    }

    /// Whether the running height waits for the block of its first round.
    pub(super) fn waits_for_block(&mut self) -> bool {
        let (Some(running), Some(StartPort::Next(_))) = (&self.state.running, &self.state.port)
        else {
            return false;
        };
        let height = running.start.height;
        // A block of a later round also ends the wait, because the others are past round 0.
        let has_block = running.proposed.iter().any(|(_, hash)| running.blocks.contains_key(hash));
        let awaited = self.state.proposers.awaited.as_mut().filter(|it| it.height == height);
        let Some(awaited) = awaited else { return false };
        awaited.has_block |= has_block;
        // A proposer that passes its turn sends no block.
        awaited.heard.is_some()
            && awaited.is_open()
            && awaited.passed == 0
            && !self.is_decided_by_others(height)
            && self.bears_silence()
    }

    /// Whether to keep waiting for the proposer. If so, schedules a [`Report::Waited`] for the end
    /// of the wait.
    fn bears_silence(&mut self) -> bool {
        let Proposers { awaited: Some(awaited), delays, .. } = &self.state.proposers else {
            return false;
        };
        let timing = &self.shared.config.timing.now();
        let at_first = awaited.heard.is_none().then(|| head_start(timing));
        let patience = delays.patience(timing, awaited.quorum).or(at_first);
        let left = patience.and_then(|patience| awaited.left(patience, timing));
        let (Some(left), false) = (left, self.is_gone(awaited.proposer)) else { return false };
        let height = awaited.height;
        let awaited = self.state.proposers.awaited.as_mut();
        if awaited.is_some_and(|it| !std::mem::replace(&mut it.is_timed, true)) {
            let report = self.report.clone();
            self.spawn(async move {
                tokio::time::sleep(left).await;
                let _ = report.send(Report::Waited(height));
            });
        }
        true
    }

    /// Handles the expiry of the wait for a proposer.
    pub(super) fn on_waited(&mut self, height: Height) {
        // Messages that are already queued arrived in time, so they are handled first.
        for _ in 0..self.inboxes.network.len() {
            if let Ok(event) = self.inboxes.network.try_recv() {
                self.on_observed(event);
            }
        }
        let awaited = self.state.proposers.awaited.as_mut().filter(|it| it.height == height);
        if let Some(awaited) = awaited {
            awaited.is_timed = false;
            self.start_if_due();
            self.start_engine_if_due();
        }
    }

    /// Computes the timeouts of a starting height. The rounds of offline proposers are skipped, and
    /// so are the first rounds during a leadership transfer.
    pub(super) fn timeouts(&self, start: &StartHeight, handed_over: u32) -> RoundTimeouts {
        let timing = &self.shared.config.timing.now();
        let patience = self.state.proposers.delays.patience(timing, start.set.quorum);
        let awaited = self.state.proposers.awaited.as_ref();
        let is_silent = awaited.is_some_and(|it| {
            let is_given_up = |patience| it.left(patience, timing).is_none();
            it.since.is_some() && it.is_open() && patience.is_some_and(is_given_up)
        });
        let has_block = awaited.is_some_and(|it| it.has_block);
        let passed = awaited.map_or(handed_over, |it| it.passed);
        let committee = &start.set.committee;
        // Without an online quorum no round is skipped: a returning proposer must find its round
        // open.
        let signers = committee.members().iter().map(|member| member.signer);
        let decides = is_quorum(&start.set, &signers.filter(|it| !self.is_gone(*it)).collect());
        let unheard = awaited.filter(|it| it.heard.is_none());
        let waited = unheard.map_or(Duration::ZERO, |it| it.silence().min(head_start(timing)));
        RoundTimeouts::new(timing.timeouts(), waited, committee.proposers().len(), |round| {
            let is_passed = round.0 < passed || decides && self.is_gone(start.proposer(round));
            if round == Round(0) { is_silent || is_passed && !has_block } else { is_passed }
        })
    }

    /// Returns how many rounds get no block because this node was asked to transfer leadership.
    /// Returns 0 if there is no such request or this node is not the proposer.
    pub(super) fn handed_over(&self, start: &StartHeight) -> u32 {
        let Some(successor) = self.shared.config.transfer.take() else { return 0 };
        if start.proposer(Round(0)) != self.shared.address {
            return 0;
        }
        match successor {
            Successor::Next => 1,
            Successor::Named(wanted) => {
                let rounds = u32::try_from(start.set.committee.proposers().len()).unwrap_or(0);
                (1..rounds).find(|round| start.proposer(Round(*round)) == wanted).unwrap_or(0)
            }
        }
    }

    fn is_gone(&self, signer: Address) -> bool {
        self.node_of(signer).is_some_and(|node| self.state.proposers.gone.contains_key(&node))
    }

    /// The node of a validator, if it is known.
    pub(super) fn node_of(&self, signer: Address) -> Option<NodeId> {
        self.peers.borrow().iter().find(|peer| peer.signer == signer).map(|peer| peer.node_id)
    }
}
