//! Honours the votes that another node has cast with this validator's key at the current height.
//!
//! A standby that takes over has no WAL of those votes, so Malachite starts the height without
//! them. Two rules make the pair behave like one Tendermint validator:
//!
//! * In a step that the key has voted in, the node sends that vote again. Abstaining could leave
//!   the round without a quorum of votes, and such a round never ends.
//! * After a precommit for a block in round `r`, the node prevotes for another block only if a
//!   quorum has prevoted for that block in round `r` or later. Otherwise it prevotes nil. This is
//!   Tendermint's lock (lines 23 and 29 of its algorithm).
//!
//! Only the WAL of the previous node has the locked block, its polka, and the votes that justified
//! the key's highest round. If no other validator can supply them, a chain that needs this validator's
//! vote stalls. The node then reports that it [needs the previous node](EarlierVotes::needs_previous_node),
//! and the signer switches back once that node runs again.

use std::{
    collections::{HashMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use alloy_primitives::{Address, B256};
use ande_primitives::{EpochSet, Era, Height, Round, Vote, VoteKind};
use parking_lot::Mutex;

/// Number of prevotes that are remembered of each validator.
const PREVOTES_PER_VALIDATOR: usize = 64;
/// Number of prevotes in a row that the lock must turn into nil before the node gives up.
const BLOCKED_ROUNDS: u32 = 2;

/// The key's votes of one height, with the prevotes that can release their lock.
#[derive(Clone, Debug, Default)]
pub(crate) struct EarlierVotes(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    votes: Vec<Vote>,
    /// The latest precommit for a block.
    lock: Option<Vote>,
    prevotes: Mutex<HashMap<Address, VecDeque<(Round, B256)>>>,
    /// Number of prevotes in a row that the lock has turned into nil.
    blocked: AtomicU32,
}

impl EarlierVotes {
    pub(crate) fn new(votes: Vec<Vote>) -> Self {
        let locks = votes.iter().filter(|it| it.kind == VoteKind::Precommit && !is_nil(it));
        let lock = locks.max_by_key(|vote| vote.round).copied();
        Self(Arc::new(Inner { votes, lock, ..Inner::default() }))
    }

    /// The height of the votes, if there are any.
    pub(crate) fn height(&self) -> Option<Height> {
        self.0.votes.last().map(|vote| vote.height)
    }

    /// Records a vote whose signature is valid.
    pub(crate) fn note(&self, vote: &Vote, signer: Address) {
        if self.conflicting_lock(vote).is_none() {
            return;
        }
        let mut prevotes = self.0.prevotes.lock();
        let (known, prevote) = (prevotes.entry(signer).or_default(), (vote.round, vote.block_hash));
        if !known.contains(&prevote) {
            known.push_front(prevote);
            known.truncate(PREVOTES_PER_VALIDATOR);
        }
    }

    /// Returns the block hash to vote for when Malachite wants to cast `wanted`.
    pub(crate) fn choose(&self, wanted: &Vote, set: &EpochSet) -> B256 {
        let step = |vote: &Vote| (vote.era, vote.height, vote.round, vote.kind);
        if let Some(cast) = self.0.votes.iter().find(|cast| step(cast) == step(wanted)) {
            return cast.block_hash;
        }
        match self.conflicting_lock(wanted) {
            Some(lock) if !self.has_polka(wanted, lock.round, set) => {
                self.0.blocked.fetch_add(1, Ordering::Relaxed);
                B256::ZERO
            }
            _ if is_nil(wanted) => B256::ZERO,
            _ => {
                self.0.blocked.store(0, Ordering::Relaxed);
                wanted.block_hash
            }
        }
    }

    /// Whether a node in `round` of that era and height cannot continue from the votes.
    pub(crate) fn needs_previous_node(&self, era: Era, height: Height, round: Round) -> bool {
        let is_blocked = self.0.blocked.load(Ordering::Relaxed) >= BLOCKED_ROUNDS;
        self.0.votes.last().is_some_and(|last| {
            (last.era, last.height) == (era, height) && (round < last.round || is_blocked)
        })
    }

    /// Returns the lock, if `vote` is a prevote for another block in the lock's round or later.
    fn conflicting_lock(&self, vote: &Vote) -> Option<Vote> {
        self.0.lock.filter(|lock| {
            (vote.era, vote.height, vote.kind) == (lock.era, lock.height, VoteKind::Prevote)
                && vote.round >= lock.round
                && !is_nil(vote)
                && vote.block_hash != lock.block_hash
        })
    }

    /// Whether a quorum has prevoted for the block of `vote` in an earlier round from `first` on.
    fn has_polka(&self, vote: &Vote, first: Round, set: &EpochSet) -> bool {
        let mut weights = HashMap::<Round, u64>::new();
        for (signer, prevotes) in self.0.prevotes.lock().iter() {
            let weight = set.committee.get(*signer).map_or(0, |member| member.weight);
            for (round, hash) in prevotes {
                if *hash == vote.block_hash && (first..vote.round).contains(round) {
                    *weights.entry(*round).or_default() += weight;
                }
            }
        }
        weights.values().any(|weight| set.quorum.is_reached(*weight, set.committee.total_weight()))
    }
}

fn is_nil(vote: &Vote) -> bool {
    vote.block_hash.is_zero()
}

#[cfg(test)]
mod tests {
    use ande_primitives::{Epoch, VoteKind::*};

    use super::*;
    use crate::test_support::{key, set};

    const NIL: u8 = 0;
    const LOCKED: u8 = 1;
    const OTHER: u8 = 2;

    fn vote(round: u32, kind: VoteKind, block: u8) -> Vote {
        let (round, block_hash) = (Round(round), B256::repeat_byte(block));
        Vote { era: Era(0), epoch: Epoch(0), height: Height(7), round, kind, block_hash }
    }

    fn locked_in_round_1() -> EarlierVotes {
        let votes =
            [(0, Prevote, NIL), (1, Prevote, LOCKED), (1, Precommit, LOCKED), (2, Precommit, NIL)];
        EarlierVotes::new(votes.map(|(round, kind, block)| vote(round, kind, block)).into())
    }

    fn chosen(earlier: &EarlierVotes, wanted: Vote) -> u8 {
        earlier.choose(&wanted, &set())[0]
    }

    #[test]
    fn a_step_that_has_a_vote_gets_that_vote_again() {
        let earlier = locked_in_round_1();
        assert_eq!(chosen(&earlier, vote(0, Prevote, OTHER)), NIL);
        assert_eq!(chosen(&earlier, vote(1, Prevote, NIL)), LOCKED);
        assert_eq!(chosen(&earlier, vote(1, Precommit, NIL)), LOCKED);
        assert_eq!(chosen(&earlier, Vote { height: Height(8), ..vote(1, Prevote, OTHER) }), OTHER);
        assert_eq!(chosen(&earlier, Vote { era: Era(1), ..vote(3, Prevote, OTHER) }), OTHER);
    }

    #[test]
    fn an_earlier_round_needs_the_previous_node() {
        let earlier = locked_in_round_1();
        let needs = |era, height, round| {
            earlier.needs_previous_node(Era(era), Height(height), Round(round))
        };
        assert!(needs(0, 7, 1));
        assert!(!needs(0, 7, 2) && !needs(0, 8, 0) && !needs(1, 7, 0));
    }

    #[test]
    fn two_blocked_prevotes_in_a_row_need_the_previous_node() {
        let earlier = locked_in_round_1();
        let needs_after = |round, block| {
            chosen(&earlier, vote(round, Prevote, block));
            earlier.needs_previous_node(Era(0), Height(7), Round(round))
        };
        assert!(!needs_after(3, OTHER) && !needs_after(4, NIL));
        assert!(needs_after(5, OTHER));
        assert!(!needs_after(6, LOCKED));
    }

    #[test]
    fn only_a_later_polka_releases_the_lock() {
        let earlier = locked_in_round_1();
        let prevotes = |round, signers: &[u8]| {
            for signer in signers {
                earlier.note(&vote(round, Prevote, OTHER), key(*signer).address());
            }
        };
        assert_eq!(chosen(&earlier, vote(4, Prevote, LOCKED)), LOCKED);
        prevotes(0, &[1, 2, 3]);
        prevotes(2, &[1, 2, 2, 9]);
        prevotes(3, &[3]);
        prevotes(4, &[1, 2, 3]);
        assert_eq!(chosen(&earlier, vote(4, Prevote, OTHER)), NIL);
        prevotes(2, &[3]);
        assert_eq!(chosen(&earlier, vote(4, Prevote, OTHER)), OTHER);
        assert_eq!(chosen(&earlier, vote(4, Prevote, 3)), NIL);
    }
}
