//! The safety invariants, checked at each signature, commit and final batch.
//!
//! The checks see every signature when a key releases it, whether or not a node sends it. They add
//! up stakes themselves, so that a wrong quorum rule in the product cannot hide.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use alloy_primitives::{B256, Bytes};
use ande_primitives::{Block, Checkpoint, EpochSet, Era, Height, Round, Vote, VoteKind};
use serde::{Deserialize, Serialize};

use crate::{
    fault::Group,
    parameters::LAUNCH_BLOCK_TIME_MS,
    world::{World, now},
};

/// A property that every run must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Invariant {
    /// At most one block has a quorum of precommits at one height in one era.
    Agreement,
    /// A node commits only a block that has such a quorum, from the block's round or a later one.
    Certified,
    /// Final batches hold each height once and in order, and no node replaces their blocks.
    Finality,
    /// No honest key signs two votes or checkpoints for one slot, or is accused of doing so.
    NoEquivocation,
    /// Honest keys follow Tendermint's rules for locks, also across crashes and failovers.
    Locking,
    /// Slashing protection and the WAL still have every released vote after a crash.
    Durability,
    /// Every node gives a block the parameters that L1's final schedule gives its timestamp, also
    /// after later L1 blocks have become final.
    Parameters,
    /// No honest node exits unless its disk fails, and no code panics or spins.
    NoFailure,
    /// After the faults the chain resumes, all nodes catch up, and each acknowledged transaction
    /// becomes final exactly once.
    Liveness,
}

/// The first broken invariant of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// The invariant.
    pub invariant: Invariant,
    /// Milliseconds of virtual time.
    pub at: u64,
    /// The nodes, heights and blocks involved.
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>6} ms  {:?} is violated: {}", self.at, self.invariant, self.detail)
    }
}

/// The keys that signed each vote of one height.
type Tally = BTreeMap<(Round, VoteKind, B256), Group>;

/// Everything that has been signed and finalized.
#[derive(Default)]
pub(crate) struct History {
    votes: BTreeMap<(Era, Height), Tally>,
    /// The blocks with a quorum of precommits, and when they got it.
    certified: BTreeMap<(Era, Height), (B256, u64)>,
    /// The blocks that each node has built or found valid.
    pub(crate) validated: BTreeSet<(usize, B256)>,
    checkpoints: BTreeMap<(usize, Era, u64, B256), Vec<Checkpoint>>,
    /// The blocks in final batches, from height 1.
    pub(crate) finalized: Vec<(Era, B256)>,
    /// The time at which the last of those blocks was certified.
    pub(crate) last_finalized_at: u64,
    pub(crate) final_transactions: BTreeSet<Bytes>,
    /// The block times that are final on L1, by the Unix time from which each applies.
    final_block_times: BTreeMap<u64, u64>,
    /// For each timestamp in seconds, the first node that accepted such a block, and the block time
    /// that it gave the block.
    given_block_times: BTreeMap<u64, (usize, u64)>,
}

impl History {
    fn finalized_at(&self, height: Height) -> Option<(Era, B256)> {
        self.finalized.get(height.0 as usize - 1).copied()
    }

    /// Looks the value up without the product's schedule, so that a fault in that cannot hide.
    fn check_block_time(&self, node: usize, time: u64, given: u64) -> Checked {
        let change = self.final_block_times.range(..=time).next_back();
        let scheduled = change.map_or(LAUNCH_BLOCK_TIME_MS, |(_, ms)| *ms);
        (given == scheduled).ok_or_else(|| {
            let detail = format!("n{node} gave a block of {time} the block time {given} ms");
            (Invariant::Parameters, format!("{detail}, but L1 has {scheduled} ms"))
        })
    }
}

/// The invariant that a check found broken, with the details.
type Checked = Result<(), (Invariant, String)>;

impl World {
    fn check(&self, check: impl FnOnce(&mut History) -> Checked) {
        if let Err((invariant, detail)) = check(&mut self.history.lock()) {
            self.fail(invariant, detail);
        }
    }

    /// Whether the keys are a quorum of the validator set.
    pub(crate) fn is_quorum(&self, set: &EpochSet, keys: Group) -> bool {
        let members = keys.iter().filter_map(|key| set.committee.get(self.keys[key].address));
        let stake: u64 = members.map(|member| member.weight).sum();
        stake * u64::from(set.quorum.den) > set.committee.total_weight() * u64::from(set.quorum.num)
    }

    /// Checks a vote that a key has released.
    pub(crate) fn on_vote(&self, key: usize, vote: &Vote) {
        let Vote { era, epoch, height, round, kind, block_hash } = *vote;
        let set = self.l1.lock().finalized.sets.get(&(era, epoch)).cloned();
        self.check(|history| {
            let place = || format!("era {era} height {height}");
            let Some(set) = set.filter(|set| set.contains(height)) else {
                return Err((Invariant::Certified, format!("no validator set has {}", place())));
            };
            let tally = history.votes.entry((era, height)).or_default();
            if tally.get(&(round, kind, block_hash)).is_some_and(|keys| keys.has(key)) {
                return Ok(());
            }
            self.check_vote(key, vote, tally, &set).map_err(|(invariant, detail)| {
                (invariant, format!("key {key} {detail} in round {round} of {}", place()))
            })?;
            let keys = tally.entry((round, kind, block_hash)).or_default();
            keys.add(key);
            if kind != VoteKind::Precommit || block_hash.is_zero() || !self.is_quorum(&set, *keys) {
                return Ok(());
            }
            let (first, _) = *history.certified.entry((era, height)).or_insert((block_hash, now()));
            if first != block_hash {
                let detail = format!("{first:#} and {block_hash:#} are certified at {}", place());
                return Err((Invariant::Agreement, detail));
            }
            Ok(())
        });
    }

    /// Compares a new vote with the other votes of its height.
    fn check_vote(&self, key: usize, vote: &Vote, tally: &Tally, set: &EpochSet) -> Checked {
        let Vote { round, kind, block_hash, .. } = *vote;
        let own = || tally.iter().filter(|(_, keys)| keys.has(key)).map(|(vote, _)| *vote);
        let other = own().find(|(of, step, _)| (*of, *step) == (round, kind));
        if !self.is_honest(key) {
            other.inspect(|_| self.count("twins equivocate"));
            return Ok(());
        }
        if let Some((.., other)) = other {
            let detail = format!("signed a {kind:?} for {other:#} and for {block_hash:#}");
            return Err((Invariant::NoEquivocation, detail));
        }
        if round > Round(0) && own().all(|(of, ..)| of < round) {
            self.count("round change");
        }
        let has_polka = |round| {
            let keys = tally.get(&(Round(round), VoteKind::Prevote, block_hash));
            keys.is_some_and(|keys| self.is_quorum(set, *keys))
        };
        let lock = own().rfind(|(_, step, hash)| *step == VoteKind::Precommit && !hash.is_zero());
        match (kind, lock) {
            (VoteKind::Precommit, _) if !block_hash.is_zero() && !has_polka(round.0) => {
                let detail = format!("precommitted {block_hash:#} without a quorum of prevotes");
                return Err((Invariant::Locking, detail));
            }
            (VoteKind::Prevote, Some((since, _, locked))) => {
                self.count("lock carried into a later round");
                if block_hash != locked && !block_hash.is_zero() {
                    if !(since.0..round.0).any(has_polka) {
                        let detail = format!(
                            "locked on {locked:#} in round {since}, and prevoted {block_hash:#}"
                        );
                        return Err((Invariant::Locking, detail));
                    }
                    self.count("lock released by a later polka");
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks a block that a node treats as proposed again, which exempts the block from the limit
    /// on its age.
    pub(crate) fn on_proposed_again(&self, node: usize, set: &EpochSet, block: &Block) {
        self.count("block proposed again");
        let hash = block.hash();
        self.check(|history| {
            let mut votes = history.votes.get(&(set.era, block.height())).into_iter().flatten();
            // A node that has validated the block before needs no polka.
            let is_justified = history.validated.contains(&(node, hash))
                || votes.any(|((_, kind, of), keys)| {
                    (*kind, *of) == (VoteKind::Prevote, hash) && self.is_quorum(set, *keys)
                });
            let detail = || format!("n{node} believes a false lock round of {hash:#}");
            is_justified.ok_or_else(|| (Invariant::Locking, detail()))
        });
    }

    /// Checks a checkpoint that a key has released.
    pub(crate) fn on_checkpoint(&self, key: usize, new: &Checkpoint) {
        self.check(|history| {
            let slot = (key, new.era, new.batch_index, new.parent_batch_hash);
            let signed = history.checkpoints.entry(slot).or_default();
            let conflicts = |old: &Checkpoint| {
                old.content_hash != new.content_hash || old.attempt == new.attempt && old != new
            };
            if self.is_honest(key) && signed.iter().any(conflicts) {
                let detail = format!("key {key} signed two checkpoints of batch {}", slot.2);
                return Err((Invariant::NoEquivocation, detail));
            }
            signed.push(*new);
            Ok(())
        });
    }

    /// Checks a block that a node has committed.
    pub(crate) fn on_commit(&self, node: usize, block: &Block) {
        let (era, height, hash) = (block.header.era, block.height(), block.hash());
        self.check(|history| {
            let what = || format!("n{node} committed {hash:#} at era {era} height {height}");
            if history.certified.get(&(era, height)).is_none_or(|(known, _)| *known != hash) {
                return Err((Invariant::Certified, format!("{} without a quorum", what())));
            }
            // A node that has not heard of a new era may still commit blocks of the ended one.
            match history.finalized_at(height) {
                Some((of, other)) if other != hash && of <= era => {
                    Err((Invariant::Finality, format!("{}, but {other:#} is final", what())))
                }
                _ => Ok(()),
            }
        });
    }

    /// Checks the block time that a node gives a block whose timestamp is `time` in seconds.
    pub(crate) fn on_parameters(&self, node: usize, time: u64, block_time: u64) {
        if block_time != LAUNCH_BLOCK_TIME_MS {
            self.count("block with changed parameters");
        }
        self.check(|history| {
            history.given_block_times.entry(time).or_insert((node, block_time));
            history.check_block_time(node, time, block_time)
        });
    }

    /// Checks that a newly final schedule changes no block that a node has accepted.
    pub(crate) fn on_final_schedule(&self, block_times: &BTreeMap<u64, u64>) {
        self.check(|history| {
            history.final_block_times.clone_from(block_times);
            let mut given = history.given_block_times.iter();
            given.try_for_each(|(time, (node, ms))| history.check_block_time(*node, *time, *ms))
        });
    }

    /// Checks a block that a node drops because of a new era.
    pub(crate) fn on_drop(&self, node: usize, block: &Block) {
        let first_change = self.history.lock().final_block_times.keys().next().copied();
        if first_change.is_some_and(|time| time <= block.header.timestamp_ms / 1_000) {
            self.count("block with changed parameters reorged out");
        }
        self.check(|history| match history.finalized_at(block.height()) {
            Some((_, hash)) if hash == block.hash() => Err((
                Invariant::Finality,
                format!("n{node} dropped final block {}", block.height()),
            )),
            _ => Ok(()),
        });
    }

    /// Checks a block of a batch that has become final on L1.
    pub(crate) fn on_final(&self, block: &Block) {
        let (era, height, hash) = (block.header.era, block.height(), block.hash());
        self.check(|history| {
            let is_next = height.0 == history.finalized.len() as u64 + 1
                && history.finalized.last().is_none_or(|last| last.1 == block.header.parent_hash);
            let certified = history.certified.get(&(era, height));
            let Some((_, at)) = certified.filter(|(known, _)| is_next && *known == hash) else {
                let detail =
                    format!("block {height} in a final batch is not the next certified one");
                return Err((Invariant::Finality, detail));
            };
            history.last_finalized_at = *at;
            history.finalized.push((era, hash));
            if !block.transactions.iter().all(|tx| history.final_transactions.insert(tx.clone())) {
                return Err((Invariant::Liveness, format!("block {height} repeats a transaction")));
            }
            Ok(())
        });
    }
}
