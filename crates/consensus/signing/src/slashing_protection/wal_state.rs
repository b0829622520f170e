//! Compares the consensus WAL with the key's last vote when a node starts.

use ande_consensus_api::HighWater;
use ande_primitives::{Era, Height};

/// The state of the consensus WAL, compared with the votes that the key has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WalState {
    /// The engine may replay the WAL.
    Usable,
    /// The key voted for the next height in an era that has ended. The engine would replay the
    /// signatures of that era from the WAL instead of signing anew.
    OfEndedEra,
    /// The WAL lacks votes that the key has signed: it is lost, or the WAL or the chain comes from
    /// a backup.
    LacksVotes,
}

impl WalState {
    /// `high` is the key's highest vote, `logged` the height of the WAL, and `next` the height after
    /// the stored chain.
    pub(crate) fn new(
        high: Option<HighWater>,
        logged: Option<Height>,
        next: Height,
        era_of: impl Fn(Height) -> Era,
    ) -> Self {
        let Some(high) = high else { return Self::Usable };
        let is_beyond = high.height > next || high.height == next && logged != Some(next);
        if high.height == next && high.era < era_of(next) {
            Self::OfEndedEra
        } else if is_beyond && high.era >= era_of(high.height) {
            Self::LacksVotes
        } else {
            Self::Usable
        }
    }
}
