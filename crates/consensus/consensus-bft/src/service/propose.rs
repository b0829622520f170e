//! Builds and sends this node's proposals, and restreams blocks of earlier rounds.

use std::{sync::Arc, time::Duration};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{AppError, BuiltIn, StartHeight, Turn};
use ande_primitives::{Block, Canonical as _, Height, Round};
use bytes::Bytes;
use malachitebft_core_consensus::SignedConsensusMsg;
use malachitebft_engine::{
    host::LocallyProposedValue,
    network::NetworkMsg,
    util::streaming::{StreamContent, StreamId, StreamMessage},
};
use ractor::RpcReplyPort;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, error, info, warn};

use super::{
    Service, calls::keep_calling, shared::Shared, shares, state::Report, streamed::BlockStatus,
};
use crate::{
    context::Ctx,
    shares::Coding,
    signed_part::UNSIGNED,
    wire::{CHUNK_BYTES, Init, ProposalPart, StreamKey},
};

/// Maximum time that a proposer woken by a peer waits for that peer's transactions to arrive.
const MAX_WORK_WAIT: Duration = Duration::from_millis(250);

type Reply = RpcReplyPort<LocallyProposedValue<Ctx>>;

impl Service {
    /// Handles this node's turn to propose. Without a reply the round times out.
    pub(super) fn on_get_value(
        &mut self,
        height: Height,
        round: Round,
        timeout: Duration,
        reply: Reply,
    ) {
        // A node that is behind needs its CPU and bandwidth to catch up. A paused node only
        // follows.
        let is_paused = *self.paused.borrow();
        if self.is_too_late_for(height) || is_paused && self.is_decided_by_others(height) {
            return;
        }
        let deadline = Instant::now() + timeout / 100 * Turn::BUILD_PERCENT * Turn::OVERTIME;
        let Some(running) = self.state.open(height) else {
            return;
        };
        if running.timeouts.is_passed(round) {
            info!(
                height = height.0,
                round = round.0,
                "not proposing: leadership is being transferred"
            );
            return;
        }
        let turn = Turn { start: running.start.clone(), round };
        // Another validator has work, and its transactions are on their way to this node.
        let called = round == Round(0) && !running.own_work;
        let nonce = self.next_nonce();
        let relays = if round == Round(0) { self.relays(&turn.start.set) } else { Vec::new() };
        let (shared, report) = (self.shared.clone(), self.report.clone());
        // With a majority quorum, peers wait for the block as long as they receive wake calls.
        let is_heard = round == Round(0) && turn.start.set.quorum.is_majority();
        self.spawn(async move {
            let _calls = is_heard.then(|| {
                AbortOnDropHandle::new(tokio::spawn(keep_calling(shared.clone(), height, nonce)))
            });
            if called {
                // An empty block would delay the transactions by a whole block time.
                let block_time = shared.config.timing.now().block_time;
                let grace = (block_time / 4).max(block_time.min(timeout / 12)).min(MAX_WORK_WAIT);
                // The block is built whether or not work arrives.
                let _ = tokio::time::timeout(grace, shared.app.work(&turn.start.parent)).await;
            }
            let block = match build(&shared, &turn, deadline).await {
                Ok(Some(block)) => block,
                Ok(None) => return,
                Err(error) => {
                    let _ = report.send(Report::Failed(error.into()));
                    return;
                }
            };
            let hash = block.hash();
            // A sole validator without peers skips streaming, which would sign parts that nobody
            // reads.
            let is_alone =
                turn.start.set.committee.size() == 1 && shared.view.borrow().peers.is_empty();
            let bytes = (!is_alone).then(|| Bytes::from(block.to_canonical()));
            let coding = bytes.clone().and_then(|bytes| {
                let signers: Vec<Address> = relays.iter().map(|(signer, _)| *signer).collect();
                Coding::begin(&turn.start, &signers, hash, bytes)
            });
            // If slashing protection has another block for this slot, this node proposes nothing
            // and prevotes nil like the others.
            let Some(proposal) = shared.signer.propose(height, round, hash).await else { return };
            let _ = report.send(Report::Built { height, block });
            let value = LocallyProposedValue::new(height.into(), proposal.round, proposal.value);
            if reply.send(value).is_err() {
                debug!("the round ended before our block was built");
                return;
            }
            let Some(bytes) = bytes else { return };
            // Peers cannot vote without the proposal, so it is sent ahead of the block. Malachite's
            // own copy is sent after the block, and only once its own vote is on disk.
            if round == Round(0) {
                let message = SignedConsensusMsg::Proposal(proposal);
                let _ = shared.network.cast(NetworkMsg::PublishConsensusMsg(message));
            }
            if let Some(coding) = coding
                && shares::send(&shared, &relays, coding).await.is_some()
            {
                return;
            }
            let proposer = shared.address;
            let plan = StreamPlan { height, round, pol_round: None, proposer, nonce };
            stream(&shared, plan, hash, bytes).await;
        });
    }

    pub(super) fn on_built(&mut self, height: Height, block: Arc<Block>) {
        if let Some(running) = self.state.open(height) {
            running.blocks.insert(block.hash(), BlockStatus::Valid(block));
        }
    }

    /// Streams a block again that Malachite re-proposes from an earlier round or is locked on.
    pub(super) fn on_restream(
        &mut self,
        height: Height,
        round: Round,
        pol_round: Option<Round>,
        proposer: Address,
        hash: B256,
    ) {
        let nonce = self.next_nonce();
        let known = self.state.open(height).and_then(|running| running.valid(&hash));
        let shared = self.shared.clone();
        self.spawn(async move {
            let block = match known {
                Some(block) => Some(block),
                None => stored_block(&shared, height, hash).await,
            };
            match block {
                Some(block) => {
                    let plan = StreamPlan { height, round, pol_round, proposer, nonce };
                    stream(&shared, plan, hash, block.to_canonical().into()).await;
                }
                None => {
                    warn!(height = height.0, %hash, "cannot restream a block that is not stored")
                }
            }
        });
    }

    pub(super) fn next_nonce(&mut self) -> u32 {
        self.state.nonce = self.state.nonce.wrapping_add(1);
        self.state.nonce
    }
}

/// Looks up a candidate block that the application has stored.
pub(super) async fn stored_block(
    shared: &Shared,
    height: Height,
    hash: B256,
) -> Option<Arc<Block>> {
    match shared.app.candidates(height).await {
        Ok(candidates) => candidates
            .into_iter()
            .find(|candidate| candidate.block.hash() == hash)
            .map(|candidate| Arc::new(candidate.block)),
        Err(error) => {
            error!(height = height.0, %error, "cannot read the stored candidate blocks");
            None
        }
    }
}

/// Builds the block of this node's turn. Returns `None` if no valid block is ready by the deadline,
/// and an error only for a fatal fault.
async fn build(
    shared: &Shared,
    turn: &Turn,
    deadline: Instant,
) -> Result<Option<Arc<Block>>, AppError> {
    let height = turn.start.height.0;
    let round = turn.round.0;
    let built = tokio::time::timeout_at(deadline, shared.app.build(turn, deadline.into_std()));
    let block = match built.await {
        Ok(Ok(block)) => block,
        Ok(Err(AppError::Unavailable(reason))) => {
            warn!(height, round, reason, "no block was built");
            return Ok(None);
        }
        Ok(Err(fatal @ AppError::Fatal(_))) => return Err(fatal),
        Err(_) => {
            warn!(height, round, "no block was built in time");
            return Ok(None);
        }
    };
    if let Err(error) = check_own(shared, &turn.start, turn.round, &block) {
        error!(height, round, error, "the built block is invalid and is not proposed");
        return Ok(None);
    }
    info!(height, round, transactions = block.transactions.len(), "block built");
    Ok(Some(Arc::new(block)))
}

fn check_own(
    shared: &Shared,
    start: &StartHeight,
    round: Round,
    block: &Block,
) -> Result<(), String> {
    block.check().map_err(|error| error.to_string())?;
    let chain = shared.config.l2_chain_id;
    start
        .check_header(chain, &block.header, BuiltIn::Round(round))
        .map_err(|error| error.to_string())
}

/// The proposal that a stream belongs to.
struct StreamPlan {
    height: Height,
    round: Round,
    pol_round: Option<Round>,
    proposer: Address,
    nonce: u32,
}

/// Sends the bytes of a block to all peers.
async fn stream(shared: &Shared, plan: StreamPlan, block_hash: B256, bytes: Bytes) {
    let Ok(length) = u32::try_from(bytes.len()) else {
        return;
    };
    let StreamPlan { height, round, pol_round, proposer, nonce } = plan;
    let mut init =
        Init { height, round, pol_round, proposer, block_hash, length, signature: UNSIGNED };
    let Some(signature) = shared.signer.sign_part(&init).await else {
        return;
    };
    init.signature = signature;
    let key = StreamKey { height, round, nonce };
    let chunks = bytes.len().div_ceil(CHUNK_BYTES);
    let data = (0..chunks).map(|index| {
        let from = index * CHUNK_BYTES;
        let to = (from + CHUNK_BYTES).min(bytes.len());
        StreamContent::Data(ProposalPart::Data(bytes.slice(from..to)))
    });
    let contents = std::iter::once(StreamContent::Data(ProposalPart::Init(init)))
        .chain(data)
        .chain(std::iter::once(StreamContent::Fin));
    for (sequence, content) in contents.enumerate() {
        let message = StreamMessage::new(StreamId::new(key.to_bytes()), sequence as u64, content);
        if shared.network.cast(NetworkMsg::PublishProposalPart(message)).is_err() {
            return;
        }
    }
}
