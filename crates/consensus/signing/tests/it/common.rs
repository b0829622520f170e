//! Keys, votes and checkpoints for the tests.

use alloy_primitives::{Address, B256};
use ande_primitives::{
    Checkpoint, Domain, Epoch, Era, Height, Round, ValidatorKey, Vote, VoteKind,
};

pub fn domain() -> Domain {
    Domain::new(31337, Address::repeat_byte(1), 6174)
}

pub fn key(seed: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[seed; 32]).unwrap()
}

pub fn vote(height: u64, round: u32, kind: VoteKind, block_hash: B256) -> Vote {
    Vote {
        era: Era(0),
        epoch: Epoch(0),
        height: Height(height),
        round: Round(round),
        kind,
        block_hash,
    }
}

pub fn checkpoint(index: u64, attempt: u32, parent: u8, content: u8, da: u8) -> Checkpoint {
    Checkpoint {
        era: Era(0),
        epoch: Epoch(0),
        batch_index: index,
        attempt,
        parent_batch_hash: B256::repeat_byte(parent),
        content_hash: B256::repeat_byte(content),
        da_hash: B256::repeat_byte(da),
    }
}
