//! The messages of a Byzantine proposer, for tests.

use std::sync::Arc;

use ande_consensus_api::{ConsensusSigner, StartHeight};
use ande_primitives::{Block, Canonical as _, Round};
use bytes::Bytes;
use malachitebft_codec::Codec as _;
use malachitebft_core_consensus::SignedConsensusMsg;
use malachitebft_engine::util::streaming::{StreamContent, StreamId, StreamMessage};
use malachitebft_network::Channel;
use tokio::sync::mpsc;

use crate::{
    codec::Codec,
    height_sets::HeightSets,
    signed_part::UNSIGNED,
    signing::EngineSigner,
    wire::{Init, ProposalPart, StreamKey},
};

/// Proposes in `round` a small block whose header is that of another round. The stream names that
/// round if it is later, and otherwise claims that a quorum has prevoted for the block in it.
///
/// Returns the gossip messages, or `None` if the signer rejects the proposal.
pub async fn forge_proposal(
    signer: Arc<dyn ConsensusSigner>,
    start: &StartHeight,
    round: Round,
    block: &Block,
) -> Option<Vec<(Channel, Bytes)>> {
    let (height, proposer, sets) = (start.height, signer.address(), HeightSets::default());
    sets.insert(height, start.set.clone());
    let signer = EngineSigner::new(signer, sets, mpsc::unbounded_channel().0);
    let proposal = SignedConsensusMsg::Proposal(signer.propose(height, round, block.hash()).await?);

    let (built, bytes) = (start.round_of(block.header.skip), Bytes::from(block.to_canonical()));
    let mut init = Init {
        height,
        round: round.max(built),
        pol_round: (built < round).then_some(built),
        proposer,
        block_hash: block.hash(),
        length: u32::try_from(bytes.len()).ok()?,
        signature: UNSIGNED,
    };
    init.signature = signer.sign_part(&init).await?;
    let stream = StreamId::new(StreamKey { height, round: init.round, nonce: 0 }.to_bytes());
    let parts = [ProposalPart::Init(init), ProposalPart::Data(bytes)].map(StreamContent::Data);

    let mut messages = vec![(Channel::Consensus, Codec.encode(&proposal).ok()?)];
    for (sequence, content) in (0..).zip(parts.into_iter().chain([StreamContent::Fin])) {
        let part = StreamMessage::new(stream.clone(), sequence, content);
        messages.push((Channel::ProposalParts, Codec.encode(&part).ok()?));
    }
    Some(messages)
}
