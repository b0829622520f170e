//! Keys, sets and blocks for unit tests.

use alloy_primitives::{Address, B256, Bytes, keccak256};
use ande_primitives::{
    Block, Committee, Domain, Epoch, EpochSet, Era, Header, Height, Member, QuorumFraction,
    ScheduleMode, ScheduleRules, Skip, ValidatorKey,
};

/// Chain id of the L2 in unit tests.
pub(crate) const CHAIN: u64 = 6174;

pub(crate) fn key(index: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[index + 1; 32]).unwrap()
}

pub(crate) fn domain() -> Domain {
    Domain::new(31337, Address::repeat_byte(0xc0), CHAIN)
}

/// Epoch 0 of four equal validators, ten heights per window.
pub(crate) fn set() -> EpochSet {
    let members = (0..4)
        .map(|index| Member { signer: key(index).address(), weight: 10, id: u32::from(index) + 1 })
        .collect();
    EpochSet {
        era: Era(0),
        epoch: Epoch(0),
        set_id: 1,
        seed: B256::repeat_byte(9),
        rules: ScheduleRules::new(ScheduleMode::RoundRobin, 10, 10, 10).unwrap(),
        quorum: QuorumFraction::TWO_THIRDS,
        committee: Committee::new(members).unwrap(),
        l1_block: 1,
    }
}

/// An empty block that follows nothing.
pub(crate) fn block(height: u64) -> Block {
    let header = Header {
        l2_chain_id: CHAIN,
        era: Era(0),
        epoch: Epoch(0),
        height: Height(height),
        skip: Skip(0),
        parent_hash: B256::ZERO,
        proposer: Address::ZERO,
        timestamp_ms: 0,
        forced_up_to: 0,
        forced_acc: B256::ZERO,
        execution_hash: keccak256([]),
    };
    Block { header, execution: Bytes::new(), transactions: Vec::new().into() }
}
