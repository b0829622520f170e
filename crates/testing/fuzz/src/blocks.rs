//! Blocks, certificates and the other values with a canonical encoding.

use alloy::primitives::{Address, B256};
use ande_consensus_api::{CheckpointEvidence, Evidence};
use ande_execution::Payload;
use ande_primitives::{
    BatchHeader, Block, Canonical, Certificate, Commit, EpochSet, ForcedTransaction, Header,
    decode_skip_records, encode_skip_records,
};

use crate::{batches::BATCH, sample::SAMPLE};

/// Decodes a value and checks that the input is its only encoding.
fn canonical<T: Canonical>(input: &[u8]) -> Option<T> {
    let value = T::from_canonical(input).ok()?;
    assert_eq!(value.to_canonical(), input);
    Some(value)
}

/// Tries every type on the input, and runs the checks that a node runs first on such a value.
pub(crate) fn run(input: &[u8]) -> bool {
    let (domain, set) = (&SAMPLE.domain, &SAMPLE.set);
    let check_block = |block: &Block| {
        let payload = Payload::of_block(block);
        let _ = (block.check(), payload.checked_header(), payload.forced_outcomes());
        let _ = (
            ande_batch_codec::check_transactions(block),
            ande_batch_codec::Outline::from_block(block),
        );
    };
    let accepted = [
        canonical::<Header>(input).map(|header| _ = header.hash()),
        canonical::<Block>(input).map(|block| check_block(&block)),
        canonical::<Certificate>(input).map(|it| _ = it.verify(domain, set)),
        canonical::<Commit>(input).map(|it| _ = it.verify(domain, set)),
        canonical::<EpochSet>(input).map(|set| _ = SAMPLE.commits[0].verify(domain, &set)),
        canonical::<BatchHeader>(input).map(|header| _ = header.content_hash()),
        canonical::<ForcedTransaction>(input).map(|entry| _ = entry.end()),
        canonical::<Evidence>(input).map(|evidence| _ = evidence.is_proof(domain)),
        canonical::<CheckpointEvidence>(input).map(drop),
        decode_skip_records(input).ok().map(|it| assert_eq!(encode_skip_records(&it), input)),
    ];
    accepted.iter().any(Option::is_some)
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let commit = &SAMPLE.commits[1];
    let forced = ForcedTransaction {
        index: 1,
        sender: Address::repeat_byte(1),
        l1_block: 2,
        enqueued_at: 3,
        deadline: 4,
        acc: B256::repeat_byte(5),
        raw: commit.block.transactions[0].clone(),
    };
    vec![
        commit.block.header.to_canonical(),
        commit.block.to_canonical(),
        commit.certificate.to_canonical(),
        commit.to_canonical(),
        SAMPLE.set.to_canonical(),
        BATCH.header.to_canonical(),
        forced.to_canonical(),
        BATCH.skips.to_vec(),
    ]
}
