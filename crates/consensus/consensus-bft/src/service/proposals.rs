//! Assembles the blocks of other proposers, has the application validate them, and passes the
//! results to Malachite.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_consensus_api::{BuiltIn, Candidate, Verdict};
use ande_primitives::{Block, Height, Round};
use malachitebft_core_types::{Round as EngineRound, SignedMessage, Validity};
use malachitebft_engine::{
    host::ProposedValue,
    util::streaming::{StreamContent, StreamMessage},
};
use malachitebft_sync::PeerId;
use tracing::{debug, warn};

use super::{
    Service,
    shared::Shared,
    state::Report,
    streamed::{BlockStatus, ROUND_WINDOW, StreamedBlock, built_in},
};
use crate::{
    address::node_id,
    assembly::{Assembled, HEIGHT_WINDOW, Owner},
    context::{BlockHash, Ctx, Proposal},
    wire::{Init, ProposalPart},
};

/// Maximum number of blocks validated per streamer and round. A second block proves equivocation,
/// and a third proves nothing new.
const BLOCKS_PER_ROUND: usize = 2;
/// Maximum number of stream headers that wait for the validation of one block.
const MAX_WAITING: usize = 64;
/// Maximum number of blocks per streamer that wait for their round. The same limit applies to
/// blocks that wait for their proposal.
const WAITING_PER_STREAMER: usize = 2;
/// Maximum number of buffered proposals for future heights.
const MAX_EARLY: usize = 64;

impl Service {
    /// Handles one part of a block stream.
    pub(super) fn on_part(&mut self, publisher: PeerId, part: StreamMessage<ProposalPart>) {
        if matches!(
            part.content,
            StreamContent::Data(
                ProposalPart::Wake(_) | ProposalPart::Pass(_) | ProposalPart::Share(_)
            )
        ) {
            return;
        }
        if let Some(node) = node_id(&publisher) {
            self.on_progress(node);
        }
        // A member may relay the stream of a publisher that this node has not listed. Those
        // publishers share one quota.
        let owner = self.peer_of(&publisher).map_or(Owner::Strangers, |_| Owner::Peer(publisher));
        let lowest = self.state.lowest();
        match self.state.streams.accept(publisher, owner, lowest, part) {
            Ok(Some(assembled)) => {
                let (shared, report) = (self.shared.clone(), self.report.clone());
                self.spawn_blocking(move || match open(&shared, assembled) {
                    Ok(opened) => {
                        let _ = report.send(Report::Streamed(Box::new(opened)));
                    }
                    Err(error) => warn!(%publisher, error, "a streamed block was dropped"),
                });
            }
            Ok(None) => {}
            Err(error) => debug!(%publisher, %error, "a block part was dropped"),
        }
    }

    /// Handles a complete block whose hash matches its stream header.
    pub(super) fn on_streamed_block(&mut self, opened: StreamedBlock) {
        let height = opened.init.height;
        let lowest = self.state.lowest();
        if height < lowest || height.0 > lowest.0.saturating_add(HEIGHT_WINDOW) {
            return;
        }
        let has_polka = self.state.polkas.contains(&(height, opened.init.block_hash));
        let Some(running) = self.state.open(height) else {
            return self.state.early.keep(opened);
        };
        let init = &opened.init;
        if init.round.0 > running.round.0.saturating_add(ROUND_WINDOW)
            || init.proposer != running.start.proposer(init.round)
        {
            warn!(
                height = height.0, round = init.round.0, streamer = %opened.streamer,
                "dropped a block whose proposer or round is not acceptable"
            );
            return;
        }
        let may_wait = opened.may_wait(running.ahead.iter().chain(&running.unclaimed));
        // Malachite pairs a valid block with the proposal of any round. A proposer could get its
        // block for a later round certified in this round, and nodes that catch up would reject
        // that block.
        if init.round > running.round && !running.start.set.quorum.is_majority() {
            if may_wait {
                park(&mut running.ahead, opened);
            }
            return;
        }
        // A block from anyone but the proposer counts only together with the signed proposal.
        let is_claimed = opened.streamer == init.proposer
            || running.proposed.contains(&(init.round, init.block_hash));
        // A block that is proposed again may have an old timestamp and an earlier proposer. Only a
        // polka certificate proves that the block really is from an earlier round.
        let is_justified =
            init.pol_round.is_none() || has_polka || running.valid(&init.block_hash).is_some();
        if is_claimed && is_justified {
            self.validate(opened);
        } else if may_wait {
            park(&mut running.unclaimed, opened);
        }
    }

    /// Handles a polka: a quorum of prevotes for one block.
    pub(super) fn on_polka(&mut self, height: Height, hash: B256) {
        if height >= self.state.lowest() && self.state.polkas.insert((height, hash)) {
            self.take_up_unclaimed(height, hash);
        }
    }

    /// Retries the parked streams of a block whose proposal or polka certificate has arrived.
    fn take_up_unclaimed(&mut self, height: Height, hash: B256) {
        let Some(running) = self.state.open(height) else { return };
        let parked = running.unclaimed.extract_if(.., |opened| opened.init.block_hash == hash);
        for opened in parked.collect::<Vec<_>>() {
            self.on_streamed_block(opened);
        }
    }

    /// Retries the blocks that arrived before their round began.
    pub(super) fn take_up_ahead(&mut self) {
        let ahead = self.state.running.as_mut().map(|running| std::mem::take(&mut running.ahead));
        ahead.into_iter().flatten().for_each(|opened| self.on_streamed_block(opened));
    }

    /// Remembers proposals of the running height, so that validators that are locked on one may
    /// stream its block.
    pub(super) fn note_proposal(&mut self, proposal: SignedMessage<Ctx, Proposal>) {
        let Some(round) = proposal.message.round.as_u32().map(Round) else {
            return;
        };
        let height = proposal.message.height.into();
        let is_early = height >= self.state.lowest();
        let Some(running) = self.state.open(height) else {
            let early = &mut self.state.early_proposals;
            if is_early {
                early.push_back(proposal);
            }
            if early.len() > MAX_EARLY {
                early.pop_front();
            }
            return;
        };
        let (signer, hash) = (proposal.message.proposer.0, proposal.message.value.0);
        if round.0 > running.round.0.saturating_add(ROUND_WINDOW)
            || running.start.proposer(round) != signer
            || running.proposed.iter().filter(|(of, _)| *of == round).count() >= BLOCKS_PER_ROUND
            || running.proposed.contains(&(round, hash))
        {
            return;
        }
        running.proposed.insert((round, hash));
        self.shared.view.send_if_modified(|view| {
            let is_new = view.round == round && !view.proposal;
            view.proposal |= is_new;
            is_new
        });
        self.take_up_unclaimed(height, hash);
        self.start_engine_if_due();
    }

    /// Validates a block of the running height once, however many streams deliver it.
    fn validate(&mut self, opened: StreamedBlock) {
        let shared = self.shared.clone();
        let Some(running) = self.state.open(opened.init.height) else {
            return;
        };
        let is_of_another_round =
            opened.is_of_another_round(&running.start, shared.config.l2_chain_id);
        let StreamedBlock { init, streamer, block } = opened;
        match running.blocks.get_mut(&init.block_hash) {
            Some(BlockStatus::Valid(_)) => shared.deliver(proposed_value(&init, Validity::Valid)),
            Some(BlockStatus::Invalid) => shared.deliver(proposed_value(&init, Validity::Invalid)),
            _ if is_of_another_round => {
                warn!(height = init.height.0, %streamer, "a block of another round was dropped");
            }
            Some(BlockStatus::Validating(waiting) | BlockStatus::Undecided(_, waiting)) => {
                // A retry validates with the first entry, so a re-proposal goes first: a block that
                // was too old for its own round can be valid as a re-proposal.
                let place = if init.pol_round.is_some() { 0 } else { waiting.len() };
                waiting.insert(place, init);
                waiting.truncate(MAX_WAITING);
            }
            None => {
                let brought = running.brought.entry((init.round, streamer)).or_default();
                if *brought >= BLOCKS_PER_ROUND {
                    warn!(height = init.height.0, %streamer, "too many blocks for one round");
                    return;
                }
                *brought += 1;
                running.blocks.insert(init.block_hash, BlockStatus::Validating(vec![init.clone()]));
                self.ask_application(&init, block);
                self.start_engine_if_due();
            }
        }
    }

    fn ask_application(&mut self, init: &Init, block: Arc<Block>) {
        let Some(running) = self.state.open(init.height) else {
            return;
        };
        let start = running.start.clone();
        let (height, hash) = (init.height, init.block_hash);
        let built = built_in(init);
        let candidate = Candidate {
            block: Block::clone(&block),
            round: init.round,
            valid_round: init.pol_round,
            proposer: init.proposer,
        };
        let (shared, report) = (self.shared.clone(), self.report.clone());
        self.spawn(async move {
            let chain = shared.config.l2_chain_id;
            let verdict = match start.check_header(chain, &block.header, built) {
                Ok(()) => shared.app.validate(&start, &candidate).await,
                Err(error) => Verdict::Invalid(error.to_string()),
            };
            if verdict == Verdict::Valid
                && candidate.round == Round(0)
                && shared.app.objects(&start, &candidate).await
            {
                shared.signer.object(height);
            }
            let _ = report.send(Report::Validated { height, hash, block, verdict });
        });
    }

    pub(super) fn on_validated(
        &mut self,
        height: Height,
        hash: B256,
        block: Arc<Block>,
        verdict: Verdict,
    ) {
        let shared = self.shared.clone();
        // The rejection counts even if the others have decided the height meanwhile.
        if !matches!(verdict, Verdict::Valid) && height > self.state.refused_at {
            self.state.refused_at = height;
            shared.view.send_modify(|view| view.refusals += 1);
        }
        let Some(running) = self.state.open(height) else {
            return;
        };
        let waiting = match running.blocks.remove(&hash) {
            Some(BlockStatus::Validating(waiting)) => waiting,
            // The block was built or loaded from the store meanwhile, and that status stays.
            Some(other) => {
                running.blocks.insert(hash, other);
                return;
            }
            None => return,
        };
        let refusal = match &verdict {
            Verdict::Valid => None,
            Verdict::Invalid(reason) | Verdict::Unknown(reason) | Verdict::Damaged(reason) => {
                Some(reason.clone())
            }
        };
        shared.view.send_if_modified(|view| {
            let is_new = view.refusal != refusal;
            view.refusal = refusal;
            is_new
        });
        let (known, validity) = match verdict {
            Verdict::Valid => (BlockStatus::Valid(block), Validity::Valid),
            Verdict::Invalid(reason) => {
                warn!(height = height.0, %hash, reason, "a proposed block is invalid");
                (BlockStatus::Invalid, Validity::Invalid)
            }
            Verdict::Unknown(reason) | Verdict::Damaged(reason) => {
                warn!(height = height.0, %hash, reason, "cannot validate the proposed block yet");
                running.blocks.insert(hash, BlockStatus::Undecided(block, waiting));
                return;
            }
        };
        running.blocks.insert(hash, known);
        for init in &waiting {
            shared.deliver(proposed_value(init, validity));
        }
    }

    /// Retries, at the start of a round, the blocks that could not be validated before.
    pub(super) fn retry_undecided(&mut self) {
        let Some(running) = self.state.running.as_mut().filter(|running| !running.decided) else {
            return;
        };
        let mut again = Vec::new();
        for known in running.blocks.values_mut() {
            if let BlockStatus::Undecided(block, waiting) = known {
                let block = block.clone();
                let waiting = std::mem::take(waiting);
                again.extend(waiting.first().cloned().map(|init| (init, block)));
                *known = BlockStatus::Validating(waiting);
            }
        }
        for (init, block) in again {
            self.ask_application(&init, block);
        }
    }

    /// Loads the candidate blocks that the previous process stored for this height.
    pub(super) fn load_candidates(&mut self, height: Height) {
        let (shared, report) = (self.shared.clone(), self.report.clone());
        self.spawn(async move {
            match shared.app.candidates(height).await {
                Ok(candidates) => {
                    let _ = report.send(Report::Stored { height, candidates });
                }
                Err(error) => {
                    warn!(height = height.0, %error, "cannot load the stored candidate blocks")
                }
            }
        });
    }

    pub(super) fn on_stored(&mut self, height: Height, candidates: Vec<Candidate>) {
        let shared = self.shared.clone();
        let Some(running) = self.state.open(height) else {
            return;
        };
        for candidate in candidates {
            let Candidate { block, round, valid_round, proposer } = candidate;
            let chain = shared.config.l2_chain_id;
            if running.start.check_header(chain, &block.header, BuiltIn::UpTo(round)).is_err() {
                continue;
            }
            let value = ProposedValue {
                height: height.into(),
                round: EngineRound::new(round.0),
                valid_round: valid_round
                    .map_or(EngineRound::Nil, |round| EngineRound::new(round.0)),
                proposer: crate::validator_address::Address(proposer),
                value: BlockHash(block.hash()),
                validity: Validity::Valid,
            };
            running
                .blocks
                .entry(block.hash())
                .or_insert_with(|| BlockStatus::Valid(Arc::new(block)));
            shared.deliver(value);
        }
    }
}

/// Recovers the signer of an assembled stream and decodes its block.
fn open(shared: &Shared, assembled: Assembled) -> Result<StreamedBlock, String> {
    let Assembled { init, block } = assembled;
    let streamer = shared
        .verifier
        .part_signer(&init)
        .ok_or("no member of the validator set has signed it in this era")?;
    let set = shared
        .height_sets
        .get(init.height)
        .ok_or("the validator set of its height is not cached")?;
    StreamedBlock::decode(init, streamer, set.era, &block)
}

/// Parks a block, and evicts the oldest block of the same streamer if that streamer has too many
/// parked.
fn park(parked: &mut Vec<StreamedBlock>, opened: StreamedBlock) {
    let is_same = |other: &StreamedBlock| other.streamer == opened.streamer;
    if parked.iter().filter(|other| is_same(other)).count() >= WAITING_PER_STREAMER
        && let Some(oldest) = parked.iter().position(is_same)
    {
        parked.remove(oldest);
    }
    parked.push(opened);
}

fn proposed_value(init: &Init, validity: Validity) -> ProposedValue<Ctx> {
    ProposedValue {
        height: init.height.into(),
        round: EngineRound::new(init.round.0),
        valid_round: init.pol_round.map_or(EngineRound::Nil, |round| EngineRound::new(round.0)),
        proposer: crate::validator_address::Address(init.proposer),
        value: BlockHash(init.block_hash),
        validity,
    }
}
