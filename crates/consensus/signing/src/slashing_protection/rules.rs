//! The slashing protection rules: pure functions that decide, from earlier signatures, whether a
//! vote or checkpoint may be signed.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use ande_consensus_api::{HighWater, VoteHistory};
use ande_primitives::{Checkpoint, Epoch, Era, Height, MAX_COMMITTEE, Signature, Vote, VoteKind};

/// Maximum number of votes of the current height whose signatures are kept. An older vote is
/// rejected because it is below the high-water mark.
const MAX_VOTES: usize = 256;
/// A batch that is more than this far below the highest signed batch is rejected.
const CHECKPOINT_WINDOW: u64 = 64;
/// Maximum number of attempts for one batch: one for each member of the largest validator set.
const MAX_ATTEMPTS: usize = MAX_COMMITTEE;
/// Number of batches for which all attempts can be remembered. When more attempts are stored, the
/// lowest batch is closed to further signing.
pub const GUARDED_BATCHES: usize = 12;
const MAX_CHECKPOINTS: usize = GUARDED_BATCHES * MAX_ATTEMPTS;

/// A signature with what it signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct Signed {
    pub(crate) digest: B256,
    pub(crate) signature: Signature,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
pub(crate) struct VoteRecord {
    pub(crate) slot: HighWater,
    pub(crate) signed: Signed,
    /// Only a remote signer records this. A node's own file omits it, because the node restores
    /// its lock from the consensus WAL.
    pub(crate) content: Option<VoteContent>,
}

/// The fields of a vote that are not in its slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct VoteContent {
    pub(crate) epoch: Epoch,
    pub(crate) block_hash: B256,
}

impl VoteRecord {
    fn vote(&self) -> Option<Vote> {
        let HighWater { era, height, round, kind } = self.slot;
        let VoteContent { epoch, block_hash } = self.content?;
        Some(Vote { era, epoch, height, round, kind, block_hash })
    }

    fn is_lock(&self) -> bool {
        self.slot.kind == VoteKind::Precommit
            && self.content.is_some_and(|content| !content.block_hash.is_zero())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct CheckpointRecord {
    pub(crate) checkpoint: Checkpoint,
    pub(crate) signed: Signed,
}

/// A record of the slashing protection file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Vote(VoteRecord),
    Checkpoint(CheckpointRecord),
    /// Batches below this number are closed.
    CheckpointFloor(u64),
    /// Votes up to and including this height of this era are closed.
    VoteFloor(Era, Height),
}

impl Encodable for Record {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        match self {
            Self::Vote(record) => {
                out.put_u8(1);
                record.encode(out);
            }
            Self::Checkpoint(record) => {
                out.put_u8(2);
                record.encode(out);
            }
            Self::CheckpointFloor(index) => {
                out.put_u8(3);
                index.encode(out);
            }
            Self::VoteFloor(era, height) => {
                out.put_u8(4);
                era.encode(out);
                height.encode(out);
            }
        }
    }
}

impl Decodable for Record {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let (&tag, rest) = buf.split_first().ok_or(alloy_rlp::Error::InputTooShort)?;
        *buf = rest;
        match tag {
            1 => VoteRecord::decode(buf).map(Self::Vote),
            2 => CheckpointRecord::decode(buf).map(Self::Checkpoint),
            3 => u64::decode(buf).map(Self::CheckpointFloor),
            4 => Ok(Self::VoteFloor(Era::decode(buf)?, Height::decode(buf)?)),
            _ => Err(alloy_rlp::Error::Custom("unknown record")),
        }
    }
}

/// The decision on a signing request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// The request is new and safe: sign it, make the record durable, then release the signature.
    Sign,
    /// Signed before with the same digest: release the same bytes.
    Release(Signature),
    /// The request is rejected, for this reason.
    Reject(String),
}

/// Batch number, era and parent: one content may be signed for each.
type BatchKey = (u64, u32, B256);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct BatchEntry {
    attempts: BTreeMap<u32, CheckpointRecord>,
}

/// The earlier signatures that still restrict what may be signed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rules {
    votes: BTreeMap<HighWater, VoteRecord>,
    vote_floor: Option<(Era, Height)>,
    batches: BTreeMap<BatchKey, BatchEntry>,
    highest_batch: u64,
    batch_floor: u64,
}

impl Rules {
    /// Rebuilds the state out of its records.
    pub(crate) fn replay(records: &[Record]) -> Self {
        let mut rules = Self::default();
        for record in records {
            rules.apply(record);
        }
        rules
    }

    /// The highest vote signed.
    pub(crate) fn high_water(&self) -> Option<HighWater> {
        self.votes.last_key_value().map(|(slot, _)| *slot)
    }

    pub(crate) fn history(&self) -> VoteHistory {
        let last = self.votes.values().rfind(|record| record.slot.kind != VoteKind::Proposal);
        let keeps_lock =
            !self.votes.is_empty() && self.votes.values().all(|record| record.content.is_some());
        let last = last.filter(|_| !keeps_lock);
        VoteHistory {
            high_water: self.high_water(),
            last_vote: last.map(|record| (record.slot.height, record.signed.signature)),
            keeps_lock,
            closed: self.vote_floor,
        }
    }

    /// The votes of the highest height whose content is recorded, in the order of their slots.
    pub(crate) fn whole_votes(&self) -> Vec<Vote> {
        self.votes.values().filter_map(VoteRecord::vote).collect()
    }

    /// Returns the rules that forbid everything that these rules or `records` forbid.
    pub(crate) fn merged(&self, mut records: Vec<Record>) -> Self {
        records.extend(self.snapshot());
        // Votes must be applied in the order of their slots. The order of other records is free.
        records.sort_by_key(|record| match record {
            Record::Vote(vote) => Some(vote.slot),
            _ => None,
        });
        Self::replay(&records)
    }

    pub(crate) fn validate_vote(&self, vote: &Vote, digest: B256) -> Decision {
        let slot = HighWater::from(vote);
        if let Some(VoteRecord { signed, .. }) = self.votes.get(&slot) {
            return if signed.digest == digest {
                Decision::Release(signed.signature)
            } else {
                Decision::Reject(format!("another digest, {}, was signed for it", signed.digest))
            };
        }
        if let Some((era, height)) = self.vote_floor
            && (slot.era, slot.height) <= (era, height)
        {
            return Decision::Reject(format!("votes up to era {era} height {height} are closed"));
        }
        match self.high_water() {
            Some(high) if slot < high => Decision::Reject(format!("already signed {high}")),
            _ => Decision::Sign,
        }
    }

    pub(crate) fn validate_checkpoint(&self, checkpoint: &Checkpoint, digest: B256) -> Decision {
        let index = checkpoint.batch_index;
        if let Some(entry) = self.batches.get(&batch_key(checkpoint)) {
            if let Some(same) = entry.attempts.get(&checkpoint.attempt)
                && same.signed.digest == digest
            {
                return Decision::Release(same.signed.signature);
            }
            if let Some(reason) = entry.objection(checkpoint) {
                return Decision::Reject(reason);
            }
        }
        // A forgotten batch is closed by a floor above its number, and this number has none.
        if index == u64::MAX {
            return Decision::Reject("no chain reaches this batch number".into());
        }
        if index.saturating_add(CHECKPOINT_WINDOW) < self.highest_batch {
            return Decision::Reject(format!("already signed batch {}", self.highest_batch));
        }
        if index < self.batch_floor {
            return Decision::Reject(format!("batches below {} are closed", self.batch_floor));
        }
        Decision::Sign
    }

    pub(crate) fn checkpoints(&self, key: BatchKey) -> Vec<Checkpoint> {
        let attempts = self.batches.get(&key).into_iter().flat_map(|it| it.attempts.values());
        attempts.map(|record| record.checkpoint).collect()
    }

    /// Applies a record that is durable.
    pub(crate) fn apply(&mut self, record: &Record) {
        match record {
            Record::Vote(record) => self.apply_vote(record),
            Record::Checkpoint(record) => self.apply_checkpoint(record),
            Record::CheckpointFloor(index) => self.batch_floor = self.batch_floor.max(*index),
            Record::VoteFloor(era, height) => {
                self.vote_floor = self.vote_floor.max(Some((*era, *height)));
            }
        }
    }

    fn apply_vote(&mut self, record: &VoteRecord) {
        let slot = record.slot;
        if self.high_water().is_some_and(|high| (high.era, high.height) < (slot.era, slot.height)) {
            self.votes.clear();
        }
        self.votes.insert(slot, *record);
        if self.votes.len() > MAX_VOTES {
            // A standby needs the lock, however many rounds ago it was taken.
            let lock = self.votes.values().rfind(|it| it.is_lock()).map(|it| it.slot);
            if let Some(oldest) = self.votes.keys().copied().find(|slot| Some(*slot) != lock) {
                self.votes.remove(&oldest);
            }
        }
    }

    fn apply_checkpoint(&mut self, record: &CheckpointRecord) {
        let checkpoint = &record.checkpoint;
        let entry = self.batches.entry(batch_key(checkpoint)).or_default();
        entry.attempts.insert(checkpoint.attempt, *record);
        self.highest_batch = self.highest_batch.max(checkpoint.batch_index);
        let lowest = self.highest_batch.saturating_sub(CHECKPOINT_WINDOW);
        self.batches.retain(|(index, _, _), _| *index >= lowest);
        while self.attempts() > MAX_CHECKPOINTS {
            let Some(((index, _, _), _)) = self.batches.pop_first() else { break };
            self.batch_floor = self.batch_floor.max(index.saturating_add(1));
        }
    }

    fn attempts(&self) -> usize {
        self.batches.values().map(|entry| entry.attempts.len()).sum()
    }

    /// Returns the smallest list of records that reproduces this state.
    pub(crate) fn snapshot(&self) -> Vec<Record> {
        let mut records = Vec::new();
        if let Some((era, height)) = self.vote_floor {
            records.push(Record::VoteFloor(era, height));
        }
        records.extend(self.votes.values().copied().map(Record::Vote));
        let attempts = self.batches.values().flat_map(|entry| entry.attempts.values());
        records.extend(attempts.map(|record| Record::Checkpoint(*record)));
        if self.batch_floor > 0 {
            records.push(Record::CheckpointFloor(self.batch_floor));
        }
        records
    }
}

impl BatchEntry {
    fn objection(&self, checkpoint: &Checkpoint) -> Option<String> {
        let (_, first) = self.attempts.first_key_value()?;
        let signed = first.checkpoint.content_hash;
        if signed != checkpoint.content_hash {
            return Some(format!(
                "another content, {signed}, was signed for this batch and parent"
            ));
        }
        if let Some(same) = self.attempts.get(&checkpoint.attempt) {
            return Some(format!(
                "another checkpoint with data {} was signed for this attempt",
                same.checkpoint.da_hash
            ));
        }
        (self.attempts.len() >= MAX_ATTEMPTS)
            .then(|| format!("{MAX_ATTEMPTS} attempts of this batch were signed"))
    }
}

fn batch_key(checkpoint: &Checkpoint) -> BatchKey {
    (checkpoint.batch_index, checkpoint.era.0, checkpoint.parent_batch_hash)
}

#[cfg(test)]
mod hostile_caller;
