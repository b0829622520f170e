//! Whether the proposer of the first round is there.
//!
//! A proposer says that it is at work when its height starts. The other validators are ready at the
//! same time and start the height when they hear it. They pass a proposer over, without a timeout,
//! when its connection has closed, or when it is silent for much longer than proposers lately were.
//!
//! A validator that does not know how long proposers take listens for a while too, and then starts the height with
//! what is left of the timeout.
//!
//! Where a majority decides they go on listening until its block is there, and the proposer says again
//! and again that it is at work.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use alloy_primitives::Address;
use ande_consensus::{StartHeight, Successor};
use ande_primitives::{Height, NodeId, QuorumFraction, Round};
use tracing::debug;

use super::{
    Service,
    delays::{Delays, head_start},
    stake::is_quorum,
    state::{Report, StartPort},
};
use crate::{BftConfig, timeouts::RoundTimeouts, wire::Pass};

/// Somebody else who proposes in the first round of the next height, or of the running one.
#[derive(Debug)]
pub(super) struct Awaited {
    height: Height,
    proposer: Address,
    quorum: QuorumFraction,
    /// When we were ready.
    since: Option<Instant>,
    /// When it gave its last sign of life: a signed message of this height, or a part of a block.
    heard: Option<Instant>,
    has_block: bool,
    /// Whether a [`Report::Waited`] will come.
    is_timed: bool,
    /// How many rounds get no block because it hands over.
    passed: u32,
}

impl Awaited {
    /// Whether another sign of life tells something.
    const fn is_open(&self) -> bool {
        self.heard.is_none() || self.quorum.is_majority() && !self.has_block
    }

    fn silence(&self) -> Duration {
        self.heard.max(self.since).map_or(Duration::ZERO, |last| last.elapsed())
    }

    /// How long it may stay silent from now on; none when it is given up. It is not waited for longer
    /// than the propose timeout, whatever it says.
    fn left(&self, patience: Duration, config: &BftConfig) -> Option<Duration> {
        let whole = config.propose_timeout.saturating_sub(self.since?.elapsed());
        let left = patience.saturating_sub(self.silence()).min(whole);
        (!left.is_zero()).then_some(left)
    }
}

/// What is known of proposers.
#[derive(Debug, Default)]
pub(super) struct Proposers {
    awaited: Option<Awaited>,
    delays: Delays,
    /// Nodes whose connection closed, with the highest height whose messages may have come before.
    gone: HashMap<NodeId, Height>,
}

impl Proposers {
    /// The height that comes next here, where `me` votes.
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

    /// The proposer hands over. Where members may lie it only gives up its own turn.
    pub(super) fn on_pass(&mut self, pass: &Pass, signer: Address) {
        if let Some(awaited) = &mut self.awaited
            && (awaited.height, awaited.proposer) == (pass.height, signer)
        {
            let may_choose = awaited.quorum.is_majority();
            awaited.passed = if may_choose { pass.rounds } else { pass.rounds.min(1) };
        }
    }

    /// The others have decided the next height.
    pub(super) fn expect_nobody(&mut self) {
        self.awaited = None;
    }

    /// Whether we would like to hear of the proposer of this height.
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

impl Service {
    /// A member of the committee has signed a message of this height. True when that is what the
    /// start of the height waited for.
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

    /// A part of a block came from a node.
    pub(super) fn on_progress(&mut self, publisher: NodeId) {
        let awaited = self.state.proposers.awaited.as_ref();
        if awaited
            .is_some_and(|it| it.heard.is_some() && self.node_of(it.proposer) == Some(publisher))
        {
            self.on_sign_of_life();
        }
    }

    /// The proposer is there. True when it said so for the first time.
    fn on_sign_of_life(&mut self) -> bool {
        let Proposers { awaited, delays, .. } = &mut self.state.proposers;
        let Some(awaited) = awaited.as_mut().filter(|it| it.is_open()) else {
            return false;
        };
        let silence = awaited.silence();
        let is_first = awaited.heard.replace(Instant::now()).is_none();
        if is_first {
            debug!(height = awaited.height.0, delay = ?silence, "the proposer is there");
            delays.note(silence);
        } else {
            delays.note_again(silence);
        }
        is_first
    }

    /// Whether the next height, for which we are ready, waits for its proposer.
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
        // Where a majority decides nobody lies.
        if is_new && !quorum.is_majority() {
            let config = &self.shared.config;
            let patience = self.state.proposers.delays.patience(config, quorum);
            self.call_if_unheard(height, patience.unwrap_or(config.propose_timeout) / 2);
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
        // That of a later round is as good: the others are past the first one.
        let has_block = running.proposed.iter().any(|(_, hash)| running.blocks.contains_key(hash));
        let awaited = self.state.proposers.awaited.as_mut().filter(|it| it.height == height);
        let Some(awaited) = awaited else { return false };
        awaited.has_block |= has_block;
        // Who hands over makes no block.
        awaited.heard.is_some()
            && awaited.is_open()
            && awaited.passed == 0
            && !self.is_decided_by_others(height)
            && self.bears_silence()
    }

    /// Whether we still listen for the proposer. If so, a report comes when that may end.
    fn bears_silence(&mut self) -> bool {
        let Proposers { awaited: Some(awaited), delays, .. } = &self.state.proposers else {
            return false;
        };
        let config = &self.shared.config;
        let at_first = awaited.heard.is_none().then(|| head_start(config));
        let patience = delays.patience(config, awaited.quorum).or(at_first);
        let left = patience.and_then(|patience| awaited.left(patience, config));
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

    /// The proposer of a height may have been silent for too long.
    pub(super) fn on_waited(&mut self, height: Height) {
        // What came while we were busy counts.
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

    /// The timeouts of a height that starts: rounds of proposers that are gone are passed over, and
    /// the first ones when we hand over in our turn.
    pub(super) fn timeouts(&self, start: &StartHeight, handed_over: u32) -> RoundTimeouts {
        let config = &self.shared.config;
        let patience = self.state.proposers.delays.patience(config, start.set.quorum);
        let awaited = self.state.proposers.awaited.as_ref();
        let is_silent = awaited.is_some_and(|it| {
            let is_given_up = |patience| it.left(patience, config).is_none();
            it.since.is_some() && it.is_open() && patience.is_some_and(is_given_up)
        });
        let has_block = awaited.is_some_and(|it| it.has_block);
        let passed = awaited.map_or(handed_over, |it| it.passed);
        let committee = &start.set.committee;
        // Without a quorum somebody has to come back, and must then find its round open.
        let signers = committee.members().iter().map(|member| member.signer);
        let decides = is_quorum(&start.set, &signers.filter(|it| !self.is_gone(*it)).collect());
        let unheard = awaited.filter(|it| it.heard.is_none());
        let waited = unheard.map_or(Duration::ZERO, |it| it.silence().min(head_start(config)));
        RoundTimeouts::new(config.timeouts(), waited, committee.proposers().len(), |round| {
            let is_passed = round.0 < passed || decides && self.is_gone(start.proposer(round));
            if round == Round(0) { is_silent || is_passed && !has_block } else { is_passed }
        })
    }

    /// How many rounds of a height get no block because we were asked to hand over; 0 when we were
    /// not, or when it is not our turn.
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
