//! Reconciles the consensus WAL with the key's last vote.

use ande_consensus_api::{HighWater, VoteHistory};
use ande_primitives::{EpochSet, Height};
use tracing::warn;

use super::{Host, current_set};
use crate::slashing_protection::{gate::Position, wal_state::WalState};

/// Removes a consensus WAL that does not match the last signed vote. Returns the highest vote if the
/// validator has forgotten its Tendermint lock. A remote signer's records keep the lock.
pub(super) async fn reconcile<H: Host>(
    host: &H,
    history: &VoteHistory,
) -> Result<Option<HighWater>, H::Error> {
    let logged = host.recover_wal(history.last_vote)?;
    let next = host.latest().next();
    let state = WalState::new(history.high_water, logged, next, |height| host.era_of(height));
    if state == WalState::OfEndedEra {
        host.drop_candidates().await?;
    }
    if state != WalState::Usable {
        host.remove_wal()?;
    }
    Ok(history.high_water.filter(|_| state == WalState::LacksVotes && !history.keeps_lock))
}

/// Returns the height to close after the loss of the lock at `vote`, unless it is `decided`.
///
/// A two-thirds quorum tolerates some nodes that forget their lock. A majority quorum tolerates
/// none, because two different blocks could be certified. If the validator set of the vote's height
/// is unknown, the current set decides.
pub(super) async fn forgotten_height<H: Host>(
    host: &H,
    vote: HighWater,
    decided: Height,
) -> Result<Option<Position>, H::Error> {
    if vote.height <= decided && vote.era <= host.era_of(vote.height) {
        return Ok(None);
    }
    let set = match host.set_at(vote.height).await? {
        None => current_set(host).await?,
        set => set,
    };
    // A validator set of an earlier era does not tell how many validators the vote's era has.
    let has_others = |set: &EpochSet| set.committee.size() > 1 || set.era < vote.era;
    if !set.is_some_and(|set| set.quorum.is_majority() && has_others(&set)) {
        return Ok(None);
    }
    warn!(
        height = vote.height.0,
        "the consensus WAL is lost or damaged; this node does not vote for this height again. If \
         the others cannot decide the height, add a new [[cluster]] that begins at it on all \
         nodes, or with [l1] have the contract begin a new era"
    );
    Ok(Some((vote.era, vote.height)))
}
