//! Blocks received from the network: the checks before validation, and the validation status.
//!
//! Verdicts are cached by block hash, so a verdict must not depend on anything that the hash does
//! not cover. Otherwise any streamer could make this node reject the genuine block.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::{BuiltIn, StartHeight};
use ande_primitives::{Block, Canonical as _, Era, Round};

use crate::wire::Init;

/// Number of rounds ahead of the current round for which blocks are kept. Malachite looks equally
/// far ahead.
pub(super) const ROUND_WINDOW: u32 = 10;
/// Memory overhead of a decoded transaction, in addition to its bytes.
const TRANSACTION_BYTES: usize = 64;
/// Memory limit for waiting blocks that were streamed by validators other than their proposer.
pub(super) const WAITING_BYTES: usize = 64 << 20;

/// A block from a stream.
#[derive(Clone, Debug)]
pub(super) struct StreamedBlock {
    pub init: Init,
    /// The member of the validator set that streamed it.
    pub streamer: Address,
    pub block: Arc<Block>,
}

/// Decodes a block and checks that its transactions match its headers.
pub(super) fn decode_whole(bytes: &[u8]) -> Result<Block, String> {
    let block = Block::from_canonical(bytes).map_err(|error| error.to_string())?;
    ande_batch_codec::check_transactions(&block).map_err(|error| error.to_string())?;
    Ok(block)
}

/// The rounds in which the block may have been built, according to the stream header.
pub(super) fn built_in(init: &Init) -> BuiltIn {
    init.pol_round.map_or(BuiltIn::Round(init.round), BuiltIn::UpTo)
}

impl StreamedBlock {
    /// Checks that the bytes are the announced block, and that the block is not a replay from
    /// another era.
    pub(super) fn decode(
        init: Init,
        streamer: Address,
        era: Era,
        bytes: &[u8],
    ) -> Result<Self, String> {
        let block = decode_whole(bytes)?;
        if block.hash() != init.block_hash {
            return Err("the block does not have the announced hash".to_owned());
        }
        if block.header.era != era {
            return Err(format!("the block is from era {}", block.header.era));
        }
        Ok(Self { init, streamer, block: Arc::new(block) })
    }

    /// Whether the block header is valid, but for another round than the stream header names.
    pub(super) fn is_of_another_round(&self, start: &StartHeight, l2_chain_id: u64) -> bool {
        let fits = |built| start.check_header(l2_chain_id, &self.block.header, built).is_ok();
        !fits(built_in(&self.init)) && fits(BuiltIn::UpTo(Round(u32::MAX)))
    }

    /// Whether this block may join the blocks that wait for their round or their proposal. A
    /// proposer's own block always may, because a proposer has few rounds. The blocks from all
    /// other streamers share one memory limit.
    pub(super) fn may_wait<'a>(&self, waiting: impl Iterator<Item = &'a Self>) -> bool {
        let is_of_another = |block: &Self| block.streamer != block.init.proposer;
        let held: usize = waiting.filter(|block| is_of_another(block)).map(Self::bytes).sum();
        !is_of_another(self) || held + self.bytes() <= WAITING_BYTES
    }

    /// Estimated memory use.
    pub(super) fn bytes(&self) -> usize {
        self.init.length as usize + TRANSACTION_BYTES * self.block.transactions.len()
    }
}

/// Validation status of a block of the running height.
pub(super) enum BlockStatus {
    /// The application is validating the block. Holds the stream headers that delivered it.
    Validating(Vec<Init>),
    /// The block executed with matching results and is stored.
    Valid(Arc<Block>),
    /// The block is permanently invalid.
    Invalid,
    /// The block could not be validated yet. Validation is retried when a round starts.
    Undecided(Arc<Block>, Vec<Init>),
}

impl BlockStatus {
    /// Whether the block belongs to a round that is long past and can be evicted. While too few
    /// validators vote, each round adds a block. Eviction is safe: the application keeps valid
    /// blocks, and a validator that re-proposes a block streams it again.
    pub(super) fn is_outdated(&self, start: &StartHeight, now: Round) -> bool {
        let is_past = |round: Round| round.0.saturating_add(ROUND_WINDOW) < now.0;
        match self {
            Self::Valid(block) => is_past(start.round_of(block.header.skip)),
            Self::Undecided(_, waiting) => waiting.iter().all(|init| is_past(init.round)),
            Self::Validating(_) | Self::Invalid => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use alloy_primitives::Bytes;
    use ande_consensus_api::{Application as _, Turn, conformance::MemoryChain};
    use ande_primitives::Signature;

    use super::*;
    use crate::test_support::{CHAIN, set};

    /// The block of round 1 with one transaction, as its proposer announces it.
    async fn proposed() -> (StartHeight, Init, Block) {
        let chain = MemoryChain::new(CHAIN, true);
        chain.put_set(set());
        chain.submit(Bytes::from_static(b"true"));
        let turn = Turn { start: chain.start_height().await.unwrap(), round: Round(1) };
        let block = chain.build(&turn, Instant::now()).await.unwrap();
        let init = Init {
            height: block.height(),
            round: turn.round,
            pol_round: None,
            proposer: block.header.proposer,
            block_hash: block.hash(),
            length: 0,
            signature: Signature::from_bytes([0; 65]),
        };
        (turn.start, init, block)
    }

    fn streamed(init: &Init, block: &Block) -> Result<StreamedBlock, String> {
        StreamedBlock::decode(init.clone(), init.proposer, Era(0), &block.to_canonical())
    }

    #[tokio::test]
    async fn valid_headers_with_forged_transactions_are_rejected() {
        let (_, init, block) = proposed().await;
        streamed(&init, &block).unwrap();
        for others in [Vec::new(), vec![Bytes::from_static(b"false")]] {
            let forged = Block { transactions: others.into(), ..block.clone() };
            assert_eq!(forged.hash(), init.block_hash);
            streamed(&init, &forged).unwrap_err();
        }
    }

    #[tokio::test]
    async fn a_stream_of_another_era_is_dropped() {
        let (_, init, block) = proposed().await;
        let bytes = block.to_canonical();
        let error = StreamedBlock::decode(init.clone(), init.proposer, Era(1), &bytes).unwrap_err();
        assert_eq!(error, "the block is from era 0");
    }

    #[tokio::test]
    async fn many_members_cannot_fill_the_memory_or_keep_out_the_proposer() {
        let (_, init, block) = proposed().await;
        let own = streamed(&Init { length: 4 << 20, ..init }, &block).unwrap();
        let mut waiting = vec![own.clone()];
        for member in 0..=u8::MAX {
            let brought =
                StreamedBlock { streamer: Address::with_last_byte(member), ..own.clone() };
            if brought.may_wait(waiting.iter()) {
                waiting.push(brought);
            }
        }
        assert_eq!(waiting.len(), 1 + WAITING_BYTES / own.bytes());
        assert!(own.may_wait(waiting.iter()));
    }

    #[tokio::test]
    async fn a_block_of_a_round_long_past_is_outdated_unless_it_is_proposed_again() {
        use BlockStatus::{Undecided, Valid};

        let (start, init, block) = proposed().await;
        let block = std::sync::Arc::new(block);
        let again = Init { round: Round(5), ..init.clone() };
        for (status, last) in [
            (Valid(block.clone()), 11),
            (Undecided(block.clone(), vec![init.clone()]), 11),
            (Undecided(block, vec![again, init]), 15),
        ] {
            assert!(!status.is_outdated(&start, Round(last)));
            assert!(status.is_outdated(&start, Round(last + 1)));
        }
    }

    #[tokio::test]
    async fn a_wrong_round_drops_the_stream_but_a_wrong_header_goes_to_validation() {
        let (start, init, block) = proposed().await;
        let is_dropped = |round, pol_round: Option<u32>, chain| {
            let init =
                Init { round: Round(round), pol_round: pol_round.map(Round), ..init.clone() };
            streamed(&init, &block).unwrap().is_of_another_round(&start, chain)
        };
        assert!(!is_dropped(1, None, CHAIN) && !is_dropped(3, Some(1), CHAIN));
        assert!(
            is_dropped(1, Some(0), CHAIN)
                && is_dropped(0, None, CHAIN)
                && is_dropped(2, None, CHAIN)
        );
        assert!(!is_dropped(1, None, CHAIN + 1), "it is validated and found invalid");
    }
}
