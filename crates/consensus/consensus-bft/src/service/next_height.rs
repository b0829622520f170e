//! Decides when the next height starts, once its validator set is known.
//!
//! The next height starts when the application has work, when another validator sends a vote, a
//! proposal or a wake call for it, or when [the others have decided it](super::peer_heights). A
//! validator that has work and hears nothing of the height sends a wake call, so a transaction that
//! reached only one node still wakes the proposer. A proposer sends the same call when it starts,
//! which tells the others that it is online.
//!
//! A paused node starts only heights that the others have already decided.

use std::{
    collections::HashSet,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_consensus_api::{
    AppError, EngineError, EnginePhase, PeerAddress, SET_WAIT_NOTICE, StartHeight, View,
};
use ande_primitives::{EpochSet, Height, NodeId, QuorumFraction, Round};
use malachitebft_core_types::HeightParams;
use malachitebft_engine::sync::SyncMsg;
use ractor::RpcReplyPort;
use tokio::sync::{mpsc, watch};
use tracing::{info, warn};

use super::{
    Service,
    shared::Shared,
    stake::is_quorum,
    state::{Report, StartPort, Upcoming},
};
use crate::{
    context::{self, Ctx},
    network::Progress,
};

/// Delay before the application is called again after a transient error.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The number of heights whose proposers get transactions first. A transaction that leaves during one
/// height can arrive after the next block was built.
const PROPOSERS_AHEAD: u64 = 3;

impl Service {
    /// Handles Malachite's request for its first height.
    pub(super) fn on_consensus_ready(
        &mut self,
        reply: RpcReplyPort<(context::Height, HeightParams<Ctx>)>,
    ) {
        self.asked = true;
        self.state.port = Some(StartPort::First(reply));
        let first = FirstHeight { peers: self.peers.clone() };
        self.spawn(prepare(self.shared.clone(), self.report.clone(), Begin::First(first)));
    }

    /// Starts preparing the height that follows a committed block.
    pub(super) fn prepare_next(&mut self, after: Height) {
        let begin = Begin::After(after, self.state.active_height.subscribe());
        self.spawn(prepare(self.shared.clone(), self.report.clone(), begin));
    }

    pub(super) fn on_prepared(&mut self, start: StartHeight) {
        let height = start.height;
        self.note_leader(&start);
        self.shared.height_sets.insert(height, start.set.clone());
        let is_first = matches!(self.state.port, Some(StartPort::First(_)));
        if is_first {
            // Malachite serves no blocks before it has started a height, and a paused node starts
            // none.
            self.shared.sync.send(SyncMsg::Decided(start.parent.height.into()));
        }
        let next_proposers = self.next_proposers(&start);
        self.shared.view.send_modify(|view| {
            view.next_proposers = next_proposers;
            view.phase = if is_first { EnginePhase::Starting } else { EnginePhase::Deciding };
            view.height = height;
            view.round = Round(0);
            view.round_since = None;
            view.proposal = false;
            view.refusal = None;
            view.needs_previous_node = false;
            view.epoch = start.set.epoch;
            view.skip = start.skip_base;
            let proposer = start.proposer(Round(0));
            view.proposer = Some(proposer);
            view.is_proposer = proposer == self.shared.address;
            view.is_validator = start.set.committee.get(self.shared.address).is_some();
        });
        self.state.proposers.expect(&start, self.shared.address);
        self.collect_shares(start.clone());
        self.progress.send_replace(Some(Progress { start: start.clone(), round: None }));
        self.state.upcoming = Some(Upcoming { start, ready: None });
        self.show_idle();
        self.check_tips();
    }

    /// Returns the peers that propose this height and the next ones if no round is lost.
    fn next_proposers(&self, start: &StartHeight) -> Vec<NodeId> {
        let set = &start.set;
        let heights = (0..PROPOSERS_AHEAD).map(|ahead| Height(start.height.0 + ahead));
        let signers = Vec::from_iter(heights.map(|height| {
            set.proposer_address(height, set.rules.skip_base(start.height, start.skip_base, height))
        }));
        let peers = self.peers.borrow();
        peers.iter().filter(|it| signers.contains(&it.signer)).map(|it| it.node_id).collect()
    }

    /// Updates the leader metrics with the outcome of the height before `next`.
    fn note_leader(&mut self, next: &StartHeight) {
        let over = self.state.running.as_ref();
        let Some(over) = over.filter(|over| over.start.height == next.parent.height) else {
            return;
        };
        let [is_new, is_lost] =
            self.state.leaders.on_block(&over.start, over.round, next.parent.skip);
        self.shared.view.send_modify(|view| {
            view.leader_changes += u64::from(is_new);
            view.leader_failures += u64::from(is_lost);
        });
    }

    pub(super) fn on_ready(&mut self, height: Height, own_work: bool) {
        if let Some(upcoming) = &mut self.state.upcoming
            && upcoming.start.height == height
        {
            upcoming.ready = Some(own_work);
        }
        self.start_if_due();
    }

    /// Reports the idle phase if Malachite waits for the next height and there is no work for it.
    pub(super) fn show_idle(&self) {
        let is_waiting = matches!(self.state.port, Some(StartPort::Next(_)));
        let is_idle = self.state.upcoming.as_ref().is_some_and(|next| next.ready.is_none());
        if is_waiting && is_idle {
            self.shared.view.send_modify(|view| view.phase = EnginePhase::Idle);
        }
    }

    /// Starts the next height once Malachite waits for it, there is work for it, and its proposer
    /// has been heard or given up on.
    pub(super) fn start_if_due(&mut self) {
        let ready = self.state.upcoming.as_ref().and_then(|it| Some((it.start.height, it.ready?)));
        let (Some((height, own_work)), Some(port)) = (ready, &self.state.port) else { return };
        if *self.paused.borrow() && !self.is_decided_by_others(height) {
            self.shared.view.send_modify(|view| view.phase = EnginePhase::Idle);
            return;
        }
        if matches!(port, StartPort::Next(_)) && self.waits_for_proposer(own_work) {
            return;
        }
        if let Some(Upcoming { start, .. }) = self.state.upcoming.take() {
            self.start(start, own_work);
        }
    }

    pub(super) fn on_started_round(
        &mut self,
        height: Height,
        round: Round,
        proposer: alloy_primitives::Address,
    ) {
        let me = self.shared.address;
        let Some(running) = self.state.running.as_mut() else {
            return;
        };
        running.round = round;
        if !running.decided {
            let start = running.start.clone();
            self.progress.send_replace(Some(Progress { start, round: Some(round) }));
        }
        running.blocks.retain(|_, block| !block.is_outdated(&running.start, round));
        let skip = running.start.skip_of(round);
        let seen = running.proposed.iter().any(|(of, _)| *of == round);
        let wait = running.timeouts.proposer_wait(round);
        let was_own =
            running.start.proposer(Round(0)) == me && !running.timeouts.is_passed(Round(0));
        if round == Round(1) && was_own {
            info!(
                height = height.0,
                "this validator's block got no quorum: it arrived late, or it omitted transactions \
                 of inclusion lists, which `ande validator list --config FILE` shows as objections"
            );
        }
        let needs_previous_node =
            self.shared.signer.earlier().needs_previous_node(running.start.set.era, height, round);
        if needs_previous_node {
            warn!(
                height = height.0,
                round = round.0,
                "this node cannot yet continue from the votes of the validator's previous node; if \
                 the chain stalls, start that node, and the remote signer switches back to it"
            );
        }
        self.shared.view.send_modify(|view| {
            view.needs_previous_node = needs_previous_node;
            view.height = height;
            view.round = round;
            view.round_since = Some(Instant::now());
            view.proposer_wait = wait;
            view.proposal = seen;
            view.skip = skip;
            view.proposer = Some(proposer);
            view.is_proposer = proposer == me;
            if round > Round(0) {
                view.timeouts += 1;
            }
        });
        if round > Round(0) {
            info!(height = height.0, round = round.0, %proposer, "round started after a timeout");
        }
        self.take_up_ahead();
        self.retry_undecided();
    }
}

/// Delays the first height after the process starts.
struct FirstHeight {
    peers: watch::Receiver<Vec<PeerAddress>>,
}

impl FirstHeight {
    /// Waits briefly until a quorum of the stake is connected. All nodes start round 0 of a new
    /// chain or era at once, and that round is lost if they are not connected yet.
    async fn settle(self, shared: &Shared, set: &EpochSet) {
        let has_quorum = |view: &View| {
            let peers = self.peers.borrow();
            let connected = peers.iter().filter(|peer| view.peers.contains(&peer.node_id));
            let signers: HashSet<_> =
                connected.map(|peer| peer.signer).chain([shared.address]).collect();
            is_quorum(set, &signers)
        };
        let mut view = shared.view.subscribe();
        // Both errors end the wait.
        let _ = tokio::time::timeout(shared.config.start_delay, view.wait_for(has_quorum)).await;
    }
}

/// The event that precedes a height.
enum Begin {
    /// The start of the process.
    First(FirstHeight),
    /// A commit by this process.
    After(Height, watch::Receiver<Height>),
}

/// Waits for the validator set of the next height, then for a reason to start that height.
async fn prepare(shared: Arc<Shared>, report: mpsc::UnboundedSender<Report>, begin: Begin) {
    let start = match next_start(&shared, &begin).await {
        Ok(start) => start,
        Err(error) => {
            let _ = report.send(Report::Failed(error));
            return;
        }
    };
    let (height, parent) = (start.height, start.parent);
    let set = start.set.clone();
    let all_start = parent.height == Height(0) || parent.era != start.set.era;
    if report.send(Report::Prepared(start)).is_err() {
        return;
    }
    let own_work = match begin {
        // The first height starts without work: after a restart Malachite may still owe votes for
        // it, and the votes show peers that this node is back.
        Begin::First(first) => {
            if all_start {
                first.settle(&shared, &set).await;
            }
            false
        }
        Begin::After(_, mut active) => tokio::select! {
            biased;
            () = shared.app.work(&parent) => true,
            _ = active.wait_for(|active| *active >= height) => false,
        },
    };
    let _ = report.send(Report::Ready { height, own_work });
}

async fn next_start(shared: &Shared, begin: &Begin) -> Result<StartHeight, EngineError> {
    let asked = ask_start(shared);
    tokio::pin!(asked);
    let start = match tokio::time::timeout(SET_WAIT_NOTICE, &mut asked).await {
        Ok(start) => start?,
        Err(_) => {
            warn!("the validator set of the next height is not known yet");
            shared.view.send_modify(|view| {
                view.phase = EnginePhase::WaitingForSet;
                if let Begin::After(height, _) = begin {
                    view.height = height.next();
                }
                view.round = Round(0);
                view.refusal = None;
                view.needs_previous_node = false;
                view.proposer = None;
                view.is_proposer = false;
            });
            asked.await?
        }
    };
    if let Begin::After(height, _) = begin
        && start.height != height.next()
    {
        return Err(AppError::Fatal(format!(
            "the chain wants to start height {} after {height}",
            start.height
        ))
        .into());
    }
    start.check(QuorumFraction::TWO_THIRDS).map_err(|error| AppError::Fatal(error.to_string()))?;
    Ok(start)
}

/// Calls `start_height` on the application, retrying transient errors.
async fn ask_start(shared: &Shared) -> Result<StartHeight, AppError> {
    loop {
        match shared.app.start_height().await {
            Err(AppError::Unavailable(reason)) => {
                warn!(reason, "the next height is not available, trying again");
                tokio::time::sleep(RETRY_DELAY).await;
            }
            answer => return answer,
        }
    }
}
