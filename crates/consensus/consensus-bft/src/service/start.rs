//! Starts a height, first in the service and then in Malachite.
//!
//! Malachite can neither shorten nor extend a running timeout. With a majority quorum, the service
//! therefore starts the height in Malachite only when there is nothing left to wait for: the block
//! of round 0 has arrived, or its proposer has been given up on.

use std::time::Instant;

use ande_consensus_api::{EnginePhase, StartHeight};
use ande_primitives::Round;
use malachitebft_core_types::HeightParams;
use malachitebft_engine::host::Next;
use tracing::{debug, info};

use super::{
    Service,
    calls::announce,
    state::{Running, StartPort},
};
use crate::{context::ValidatorSet, timeouts::RoundTimeouts};

impl Service {
    pub(super) fn start(&mut self, start: StartHeight, own_work: bool) {
        let (height, since) = (start.height, Instant::now());
        let handed_over = self.handed_over(&start);
        if handed_over > 0 {
            self.state.leaders.on_pass(height, self.shared.address);
        }
        let is_first = matches!(self.state.port, Some(StartPort::First(_)));
        let leads = start.proposer(Round(0)) == self.shared.address;
        self.state.streams.prune(height);
        self.state.late_votes.prune(height);
        self.state.polkas.retain(|(of, _)| *of >= height);
        self.state.running = Some(Running {
            start,
            since,
            timeouts: RoundTimeouts::default(),
            handed_over,
            round: Round(0),
            own_work,
            blocks: Default::default(),
            brought: Default::default(),
            proposed: Default::default(),
            unclaimed: Vec::new(),
            ahead: Vec::new(),
            decided: false,
        });
        self.shared.view.send_modify(|view| {
            view.phase = EnginePhase::Deciding;
            view.next_block = Some(since + self.shared.config.timing.now().block_time);
        });
        debug!(height = height.0, own_work, "height started");
        self.start_engine_if_due();
        for proposal in std::mem::take(&mut self.state.early_proposals) {
            self.note_proposal(proposal);
        }
        for opened in self.state.early.take(height) {
            self.on_streamed_block(opened);
        }
        if is_first {
            self.load_candidates(height);
        }
        // A node that is catching up would announce hundreds of old heights a second.
        if leads && !self.is_decided_by_others(height) {
            let (shared, nonce) = (self.shared.clone(), self.next_nonce());
            self.spawn(async move { announce(&shared, height, nonce, handed_over).await });
        }
    }

    /// Starts the running height in Malachite, if Malachite waits for a height and the service is
    /// not waiting for a block.
    pub(super) fn start_engine_if_due(&mut self) {
        if self.state.port.is_none() || self.waits_for_block() {
            return;
        }
        let Some(running) = self.state.running.as_ref().filter(|running| !running.decided) else {
            return;
        };
        let start = &running.start;
        let timeouts = self.timeouts(start, running.handed_over);
        let height = start.height;
        if timeouts.is_passed(Round(0)) {
            info!(height = height.0, proposer = %start.proposer(Round(0)), "skipping the proposer: it is offline or is transferring leadership");
        }
        let left =
            self.shared.config.timing.now().block_time.saturating_sub(running.since.elapsed());
        let params = HeightParams::new(ValidatorSet::from_start(start), timeouts, Some(left));
        let started = match self.state.port.take() {
            Some(StartPort::First(reply)) => reply.send((height.into(), params)).is_ok(),
            Some(StartPort::Next(reply)) => reply.send(Next::Start(height.into(), params)).is_ok(),
            None => return,
        };
        if !started {
            debug!(height = height.0, "the engine stopped before the height could start");
        }
        if let Some(running) = &mut self.state.running {
            running.timeouts = timeouts;
        }
    }
}
