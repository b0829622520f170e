//! What a block from the network must be before it is judged.
//!
//! A verdict is kept by the hash of the block. So nothing may lead to one that the hash does not cover: whoever brings a
//! block could make the true one invalid for this node.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus::{BuiltIn, StartHeight};
use ande_primitives::{Block, Canonical as _, Era, Round};

use crate::wire::Init;

/// Memory of a decoded transaction beside its bytes.
const TRANSACTION_BYTES: usize = 64;
/// Memory for blocks that wait, and that others than their proposers have brought.
const WAITING_BYTES: usize = 64 << 20;

/// A block from a stream.
#[derive(Clone, Debug)]
pub(super) struct StreamedBlock {
    pub init: Init,
    /// The member of the validator set that streamed it.
    pub streamer: Address,
    pub block: Arc<Block>,
}

/// Reads a block whose transactions are those of its headers.
pub(super) fn decode_whole(bytes: &[u8]) -> Result<Block, String> {
    let block = Block::from_canonical(bytes).map_err(|error| error.to_string())?;
    ande_batch::check_transactions(&block).map_err(|error| error.to_string())?;
    Ok(block)
}

/// The rounds in which the streamer says that the block may have been built.
pub(super) fn built_in(init: &Init) -> BuiltIn {
    init.pol_round.map_or(BuiltIn::Round(init.round), BuiltIn::UpTo)
}

impl StreamedBlock {
    /// Checks that the bytes are the announced block, and that the block is not a replay from another era.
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

    /// Whether the header is right for another round than the streamer names.
    pub(super) fn is_of_another_round(&self, start: &StartHeight, l2_chain_id: u64) -> bool {
        let fits = |built| start.check_header(l2_chain_id, &self.block.header, built).is_ok();
        !fits(built_in(&self.init)) && fits(BuiltIn::UpTo(Round(u32::MAX)))
    }

    /// Whether it may wait for its round or its proposal beside those that do. Proposers have few rounds; what all
    /// other members bring shares one limit.
    pub(super) fn may_wait<'a>(&self, waiting: impl Iterator<Item = &'a Self>) -> bool {
        let is_of_another = |block: &Self| block.streamer != block.init.proposer;
        let held: usize = waiting.filter(|block| is_of_another(block)).map(Self::bytes).sum();
        !is_of_another(self) || held + self.bytes() <= WAITING_BYTES
    }

    /// Memory that it takes.
    pub(super) fn bytes(&self) -> usize {
        self.init.length as usize + TRANSACTION_BYTES * self.block.transactions.len()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use alloy_primitives::Bytes;
    use ande_consensus::{Application as _, Turn, conformance::MemoryChain};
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
    async fn the_true_headers_with_other_transactions_are_no_block() {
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
        use crate::service::state::BlockStatus::{Undecided, Valid};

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
    async fn a_wrong_round_is_the_fault_of_the_streamer_and_a_wrong_header_that_of_the_block() {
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
        assert!(!is_dropped(1, None, CHAIN + 1), "it is judged, and invalid");
    }
}
