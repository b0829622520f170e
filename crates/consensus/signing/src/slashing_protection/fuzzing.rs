//! Entry points for `ande-fuzz`.

use std::path::Path;

use alloy_primitives::{Address, B256};
use ande_consensus_api::HighWater;
use ande_primitives::{Checkpoint, Epoch, Era, Height, Round, Signature, VoteKind};

use crate::slashing_protection::{
    file::{BLOCK, CONTENT, Owner, finish_block, owner_block, parse, sum_of, write_block},
    rules::{CheckpointRecord, Record, Rules, Signed, VoteContent, VoteRecord},
};

const OWNER: Owner = Owner { key: Address::ZERO, domain: B256::ZERO, l2_chain_id: 1 };

/// Reads a slashing protection file, without its checksums, and returns whether it is valid. This function adds the
/// checksums, which a fuzzer could not guess.
///
/// # Panics
/// When compacting the file would change the highest signed vote.
#[must_use]
pub fn read_guard(contents: &[u8]) -> bool {
    let (mut file, mut sum) = (Vec::new(), B256::ZERO);
    for content in contents.chunks(CONTENT) {
        let is_unused = content.iter().all(|byte| *byte == 0);
        let block = if is_unused { [0; BLOCK] } else { finish_block(sum, content) };
        sum = sum_of(&block);
        file.extend(block);
    }
    let Ok((records, _)) = parse(Path::new("guard"), OWNER, &file) else { return false };
    let rules = Rules::replay(&records);
    assert_eq!(Rules::replay(&rules.snapshot()).high_water(), rules.high_water());
    true
}

/// A valid input of [`read_guard`] with every kind of record.
#[must_use]
pub fn guard_seed() -> Vec<u8> {
    let (era, hash) = (Era(1), B256::repeat_byte(1));
    let signed = Signed { digest: hash, signature: Signature::from_bytes([1; Signature::BYTES]) };
    let slot = HighWater { era, height: Height(9), round: Round(0), kind: VoteKind::Prevote };
    let checkpoint = Checkpoint {
        era,
        epoch: Epoch(1),
        batch_index: 3,
        attempt: 0,
        parent_batch_hash: hash,
        content_hash: hash,
        da_hash: hash,
    };
    let content = Some(VoteContent { epoch: Epoch(1), block_hash: hash });
    let records = [
        Record::VoteFloor(era, Height(8)),
        Record::Vote(VoteRecord { slot, signed, content }),
        Record::CheckpointFloor(2),
        Record::Checkpoint(CheckpointRecord { checkpoint, signed }),
    ];
    let blocks = records.iter().flat_map(|record| write_block(B256::ZERO, record));
    let blocks = std::iter::once(owner_block(OWNER)).chain(blocks).chain([[0; BLOCK]]);
    blocks.flat_map(|block| block.into_iter().take(CONTENT)).collect()
}
