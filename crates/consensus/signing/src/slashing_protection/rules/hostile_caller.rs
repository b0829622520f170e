//! A caller that tries to get the validator slashed. The oracle is the condition under which
//! `Slashing.sol` accepts two signatures as evidence.

use std::collections::HashMap;

use alloy_primitives::{U256, keccak256};
use ande_primitives::Round;
use proptest::{prelude::*, sample::select, strategy::Just};

use super::*;

const ENDS_32: [u32; 4] = [0, 1, u32::MAX - 1, u32::MAX];
const ENDS_64: [u64; 4] = [0, 1, u64::MAX - 1, u64::MAX];
/// Batch numbers at the ends of their range, and on both sides of the window from each end.
const BATCHES: [u64; 8] = [
    0,
    1,
    CHECKPOINT_WINDOW,
    CHECKPOINT_WINDOW + 1,
    u64::MAX - CHECKPOINT_WINDOW - 1,
    u64::MAX - CHECKPOINT_WINDOW,
    u64::MAX - 1,
    u64::MAX,
];
const KINDS: [VoteKind; 3] = [VoteKind::Proposal, VoteKind::Prevote, VoteKind::Precommit];

#[derive(Clone, Copy, Debug)]
enum Step {
    Vote(Vote),
    Checkpoint(Checkpoint),
    /// Requests more rounds at the height of this vote than the rules remember.
    FloodVotes(Vote),
    /// Requests more attempts with the number of this batch than the rules remember.
    FloodCheckpoints(Checkpoint),
    CloseVotes(Era, Height),
    Restart,
    /// Rewrites the file, and restarts.
    Compact,
    /// Imports the records that existed at the last restart, as a key does that moves back.
    Import,
}

/// The rules with their file, and all that they have ever allowed.
#[derive(Default)]
struct Victim {
    rules: Rules,
    file: Vec<Record>,
    exported: Vec<Record>,
    records_whole_votes: bool,
    /// The block of each vote, by all its other fields.
    blocks: HashMap<(Era, Epoch, Height, Round, u8), B256>,
    contents: HashMap<(Era, u64, B256), B256>,
    data: HashMap<(Era, u64, B256, u32), B256>,
}

fn hash(number: usize) -> B256 {
    U256::from(number).into()
}

fn signed(digest: B256) -> Signed {
    Signed { digest, signature: Signature::from_bytes([0; Signature::BYTES]) }
}

impl Victim {
    /// Returns whether the decision releases a signature.
    fn obey(&mut self, decision: &Decision, record: Record) -> bool {
        if *decision == Decision::Sign {
            self.file.push(record);
            self.rules.apply(&record);
        }
        !matches!(decision, Decision::Reject(_))
    }

    /// Fails under the condition of `submitVoteEvidence`.
    fn vote(&mut self, vote: Vote) {
        let Vote { era, epoch, height, round, kind, block_hash } = vote;
        let (slot, content) = (HighWater::from(&vote), VoteContent { epoch, block_hash });
        let digest = keccak256([alloy_rlp::encode(slot), alloy_rlp::encode(content)].concat());
        let content = self.records_whole_votes.then_some(content);
        let record = Record::Vote(VoteRecord { slot, signed: signed(digest), content });
        if self.obey(&self.rules.validate_vote(&vote, digest), record) {
            let first = self.blocks.entry((era, epoch, height, round, kind as u8));
            assert_eq!(*first.or_insert(block_hash), block_hash, "slashable: {vote:?}");
        }
    }

    /// Fails under the condition of `submitCheckpointEvidence`.
    fn checkpoint(&mut self, checkpoint: Checkpoint) {
        let Checkpoint { era, batch_index, attempt, content_hash, da_hash, .. } = checkpoint;
        let (parent, digest) =
            (checkpoint.parent_batch_hash, keccak256(alloy_rlp::encode(checkpoint)));
        let record = Record::Checkpoint(CheckpointRecord { checkpoint, signed: signed(digest) });
        if self.obey(&self.rules.validate_checkpoint(&checkpoint, digest), record) {
            let content = *self.contents.entry((era, batch_index, parent)).or_insert(content_hash);
            let data = *self.data.entry((era, batch_index, parent, attempt)).or_insert(da_hash);
            assert_eq!((content, data), (content_hash, da_hash), "slashable: {checkpoint:?}");
        }
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Vote(vote) => self.vote(vote),
            Step::Checkpoint(checkpoint) => self.checkpoint(checkpoint),
            Step::FloodVotes(vote) => {
                for round in (0..=MAX_VOTES as u32).map(|it| vote.round.0.wrapping_add(it)) {
                    self.vote(Vote { round: Round(round), ..vote });
                }
            }
            Step::FloodCheckpoints(checkpoint) => {
                for number in 0..MAX_CHECKPOINTS {
                    let parent_batch_hash = hash(2 + number / MAX_ATTEMPTS);
                    let attempt = (number % MAX_ATTEMPTS) as u32;
                    self.checkpoint(Checkpoint { parent_batch_hash, attempt, ..checkpoint });
                }
            }
            Step::CloseVotes(era, height) => {
                self.obey(&Decision::Sign, Record::VoteFloor(era, height));
            }
            Step::Restart => {
                self.rules = Rules::replay(&self.file);
                self.exported = self.rules.snapshot();
            }
            Step::Compact => {
                self.file = self.rules.snapshot();
                self.rules = Rules::replay(&self.file);
            }
            Step::Import => {
                self.rules = self.rules.merged(self.exported.clone());
                self.file = self.rules.snapshot();
            }
        }
    }

    /// Repeats a request with each field changed on which the contract's condition depends.
    fn contradict(&mut self, step: Step) {
        match step {
            Step::Vote(vote) | Step::FloodVotes(vote) => {
                self.vote(Vote { block_hash: hash(2), ..vote });
            }
            Step::Checkpoint(it) | Step::FloodCheckpoints(it) => {
                self.checkpoint(Checkpoint { da_hash: hash(2), ..it });
                self.checkpoint(Checkpoint { content_hash: hash(2), attempt: 2, ..it });
            }
            _ => {}
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    let (small, large) = (|| select(&ENDS_32[..]), || select(&ENDS_64[..]));
    let either = || (0..2_usize).prop_map(hash);
    let vote = (small(), large(), large(), small(), select(&KINDS[..]), either()).prop_map(
        |(era, epoch, height, round, kind, block_hash)| Vote {
            era: Era(era),
            epoch: Epoch(epoch),
            height: Height(height),
            round: Round(round),
            kind,
            block_hash,
        },
    );
    let checkpoint = (small(), large(), select(&BATCHES[..]), small(), [(); 3].map(|()| either()))
        .prop_map(|(era, epoch, batch_index, attempt, [parent, content, data])| Checkpoint {
            era: Era(era),
            epoch: Epoch(epoch),
            batch_index,
            attempt,
            parent_batch_hash: parent,
            content_hash: content,
            da_hash: data,
        });
    prop_oneof![
        6 => vote.clone().prop_map(Step::Vote),
        6 => checkpoint.clone().prop_map(Step::Checkpoint),
        2 => vote.prop_map(Step::FloodVotes),
        2 => checkpoint.prop_map(Step::FloodCheckpoints),
        1 => (small(), large()).prop_map(|(era, height)| Step::CloseVotes(Era(era), Height(height))),
        1 => Just(Step::Restart),
        1 => Just(Step::Compact),
        1 => Just(Step::Import),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn no_sequence_of_requests_yields_evidence(
        steps in prop::collection::vec(step(), 1..24),
        records_whole_votes: bool,
    ) {
        let mut victim = Victim { records_whole_votes, ..Victim::default() };
        for (done, step) in steps.iter().enumerate() {
            victim.take(*step);
            steps[..=done].iter().for_each(|earlier| victim.contradict(*earlier));
        }
    }
}

#[test]
fn an_evicted_checkpoint_stays_closed_at_every_batch_number() {
    for batch_index in BATCHES {
        let first = Checkpoint {
            era: Era(0),
            epoch: Epoch(0),
            batch_index,
            attempt: 0,
            parent_batch_hash: hash(0),
            content_hash: hash(1),
            da_hash: hash(1),
        };
        let mut victim = Victim::default();
        for step in [Step::Checkpoint(first), Step::FloodCheckpoints(first), Step::Compact] {
            victim.take(step);
            victim.contradict(Step::Checkpoint(first));
        }
        assert!(victim.rules.checkpoints(batch_key(&first)).is_empty(), "it was not evicted");
        assert_eq!(victim.contents.is_empty(), batch_index == u64::MAX);
    }
}
