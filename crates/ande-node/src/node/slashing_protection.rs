//! Slashing protection at start-up: prevents double signing when the slashing protection file
//! (`keys.guard`), the consensus WAL and the stored chain disagree.
//!
//! [`GuardedSigner`] checks every vote while the node runs. This module handles data that was lost
//! or restored from a backup, by *closing* heights: the validator signs no further vote for them.

use std::{path::Path, sync::Arc, time::Duration};

use ande_consensus_api::{HighWater, SlashingProtection};
use ande_consensus_bft::recover_log;
use ande_l1::L1View;
use ande_primitives::{Domain, EpochSet, Height, ValidatorKey};
use ande_slashing_protection::{GuardedSigner, WalState};
use ande_store::Store;
use ande_sync::data_dir::remove_dir;
use tokio::sync::watch;
use tracing::{info, warn};

use crate::error::NodeError;

/// A node with blocks stops waiting for an unreachable L1 after this long. A single failed request
/// does not count as an outage.
const L1_OUTAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Removes a consensus WAL that does not match the last signed vote. Returns whether the WAL lacks
/// votes that the validator has signed.
pub(super) async fn reconcile_wal(
    dir: &Path,
    signer: &dyn SlashingProtection,
    store: &Store,
) -> Result<bool, NodeError> {
    let history = signer.history().await.map_err(NodeError::Sign)?;
    let logged = recover_log(dir, history.last_vote).map_err(NodeError::Wal)?;
    let next = store.latest().next();
    let state = WalState::of(history.high_water, logged, next, |height| store.era_of(height));
    if state == WalState::OfEndedEra {
        store.drop_candidates(next).await?;
    }
    if state != WalState::Usable {
        remove_dir(dir).map_err(NodeError::Wal)?;
    }
    Ok(state == WalState::LacksVotes)
}

/// Closes the highest height that the validator voted for, after the loss of the WAL and with it of
/// the Tendermint lock.
///
/// A two-thirds quorum tolerates some nodes that forget their lock. A majority quorum tolerates
/// none, because two different blocks could be certified. So the height is closed only under a
/// majority quorum. If the validator set of that height is unknown, the set of the next height
/// (`next`) decides. Votes of an ended era do not count, nor do those of a remote signer, whose
/// records keep the lock.
pub(super) async fn close_forgotten_height(
    signer: &dyn SlashingProtection,
    store: &Store,
    next: impl Future<Output = Result<Option<Arc<EpochSet>>, NodeError>>,
) -> Result<(), NodeError> {
    let history = signer.history().await.map_err(NodeError::Sign)?;
    let counts = |high: &HighWater| !history.keeps_lock && high.era >= store.era_of(high.height);
    let Some(high) = history.high_water.filter(counts) else { return Ok(()) };
    let set = match store.set_at(high.height).await? {
        Some(set) => Some(set),
        None => next.await?,
    };
    // A validator set of an earlier era does not tell how many validators the vote's era has.
    let has_others = |set: &EpochSet| set.committee.size() > 1 || set.era < high.era;
    if !set.is_some_and(|set| set.quorum.is_majority() && has_others(&set)) {
        return Ok(());
    }
    warn!(
        height = high.height.0,
        "the consensus WAL is lost or damaged; this node does not vote for this height again. If \
         the others cannot decide the height, add a new [[cluster]] that begins at it on all \
         nodes, or with [l1] have the contract begin a new era"
    );
    signer.close_votes(high.era, high.height).await.map_err(NodeError::Sign)
}

/// Closes all posted heights if the slashing protection file has no votes.
///
/// An empty file may replace a lost one, and a node that catches up passes its old turns again. So
/// the node waits for L1, and signs no vote for a height in an accepted batch. During an L1 outage
/// a node with blocks continues after a while, and closes the heights when L1 is back.
pub(super) async fn close_posted_heights(
    signer: &Arc<dyn SlashingProtection>,
    store: &Store,
    mut l1: watch::Receiver<L1View>,
) -> Result<(), NodeError> {
    if signer.history().await.map_err(NodeError::Sign)?.high_water.is_some() {
        return Ok(());
    }
    info!("the slashing protection file has no votes yet; reading L1 before the first vote");
    let mut closing = Box::pin(close_when_known(signer.clone(), store.clone(), l1.clone()));
    // On a node with blocks, `open_guard` has closed the next height. An outage must not keep such
    // a node from following the chain.
    let has_chain = store.latest() > Height(0);
    let outage = async {
        tokio::time::sleep(L1_OUTAGE_TIMEOUT).await;
        l1.wait_for(|view| view.error.is_some()).await.is_ok()
    };
    tokio::select! {
        Some(closed) = &mut closing => return closed,
        true = outage, if has_chain => {}
        // The L1 reader has ended, which stops the node.
        else => std::future::pending().await,
    }
    tokio::spawn(async move {
        if let Some(Err(error)) = closing.await {
            warn!(%error, "slashing protection cannot close the heights in accepted batches");
        }
    });
    Ok(())
}

/// Closes the posted heights once L1 reports the last batch. Returns `None` if the L1 reader ends
/// first.
async fn close_when_known(
    signer: Arc<dyn SlashingProtection>,
    store: Store,
    mut l1: watch::Receiver<L1View>,
) -> Option<Result<(), NodeError>> {
    let tip = l1.wait_for(|view| view.tip.is_some()).await.ok()?.tip?;
    if tip.index == 0 {
        return Some(Ok(()));
    }
    let closed = signer.close_votes(store.era(), tip.end_height).await.map_err(NodeError::Sign);
    Some(closed.inspect(|()| {
        info!(
            height = tip.end_height.0,
            "slashing protection closed the heights in accepted batches"
        )
    }))
}

/// Opens the slashing protection file. If the file is new but the chain is not, the key's last vote
/// is unknown. The validator then signs nothing at the next height, so that it cannot double sign.
pub(super) fn open_guard(
    key: &ValidatorKey,
    domain: Domain,
    path: &Path,
    store: &Store,
) -> Result<GuardedSigner, NodeError> {
    let open = (store.latest() > Height(0)).then(|| store.latest().next());
    let unknown = open.map(|height| (store.era_of(height), height));
    let signer = GuardedSigner::open_or_close(key.clone(), domain, path, unknown)?;
    if let Some(height) = open.filter(|_| signer.is_new()) {
        warn!(
            height = height.0,
            "the slashing protection file is new but the chain is not; this validator signs \
             nothing for this height"
        );
    }
    Ok(signer)
}

#[cfg(test)]
mod tests {
    use ande_consensus_api::ConsensusSigner as _;
    use ande_l1::BatchTip;
    use ande_membership::test_support::{chain, domain, identity, set, vote};
    use ande_primitives::{Committee, Era, QuorumFraction, Vote};
    use ande_store::EraStart;
    use ande_sync::data_dir::ENGINE_DIR;

    use super::*;

    #[tokio::test]
    async fn only_a_guard_that_is_newer_than_the_chain_gives_up_the_open_height() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&dir.path().join("data"), identity()).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let open = |name| open_guard(&key, domain(), &dir.path().join(name), &store).unwrap();
        drop(open("older"));
        store.put_set(&set()).await.unwrap();
        store.commit(&chain(1)[0]).await.unwrap();
        // Only the start that creates the file knows that it is new.
        drop(open("newer"));
        for (name, signs) in [("older", true), ("newer", false)] {
            let signer = open(name);
            assert_eq!(signer.sign_vote(&vote(2, 0)).await.is_ok(), signs, "{name}");
            signer.sign_vote(&vote(3, 0)).await.unwrap();
        }
    }

    /// An empty store with a new slashing protection file.
    async fn new_node(dir: &Path) -> (Store, Arc<dyn SlashingProtection>) {
        let store = Store::open(&dir.join("data"), identity()).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let signer = open_guard(&key, domain(), &dir.join("guard"), &store).unwrap();
        (store, Arc::new(signer))
    }

    #[tokio::test]
    async fn a_new_guard_beside_no_chain_signs_nothing_that_is_posted() {
        let dir = tempfile::tempdir().unwrap();
        let (store, signer) = new_node(dir.path()).await;
        let tip = BatchTip { index: 2, end_height: Height(7), ..Default::default() };
        let (reader, l1) = watch::channel(L1View { tip: Some(tip), ..L1View::default() });
        close_posted_heights(&signer, &store, l1.clone()).await.unwrap();
        signer.sign_vote(&vote(7, 0)).await.unwrap_err();
        signer.sign_vote(&vote(8, 0)).await.unwrap();
        // A wrong response from L1 cannot close heights once the file has votes.
        reader.send_modify(|view| view.tip = Some(BatchTip { end_height: Height(99), ..tip }));
        close_posted_heights(&signer, &store, l1).await.unwrap();
        signer.sign_vote(&vote(9, 0)).await.unwrap();
    }

    #[tokio::test]
    async fn in_an_outage_only_a_node_without_blocks_waits_with_its_first_vote() {
        let dir = tempfile::tempdir().unwrap();
        let (store, signer) = new_node(dir.path()).await;
        let (reader, l1) =
            watch::channel(L1View { error: Some("down".into()), ..L1View::default() });
        let goes_on = async |within| {
            tokio::time::pause();
            let closed = close_posted_heights(&signer, &store, l1.clone());
            let is_over = tokio::time::timeout(within, closed).await.is_ok();
            tokio::time::resume();
            is_over
        };
        assert!(!goes_on(2 * L1_OUTAGE_TIMEOUT).await);
        store.commit(&chain(1)[0]).await.unwrap();
        assert!(!goes_on(L1_OUTAGE_TIMEOUT / 2).await && goes_on(2 * L1_OUTAGE_TIMEOUT).await);
        // The outage ends.
        let tip = BatchTip { index: 2, end_height: Height(7), ..Default::default() };
        reader.send_modify(|view| view.tip = Some(tip));
        drop(l1);
        tokio::time::timeout(6 * L1_OUTAGE_TIMEOUT, reader.closed()).await.unwrap();
        signer.sign_vote(&vote(7, 0)).await.unwrap_err();
    }

    #[tokio::test]
    async fn a_log_from_a_backup_counts_as_lost() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&dir.path().join("data"), identity()).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let signer = GuardedSigner::open(key, domain(), &dir.path().join("guard")).unwrap();
        let log = dir.path().join(ENGINE_DIR);
        for (voted, logged, is_lost) in
            [(1, 1_u64, false), (1, 0, true), (2, 1, true), (2, 2, true)]
        {
            std::fs::create_dir_all(&log).unwrap();
            let header = [&[0; 4][..], &logged.to_be_bytes()].concat();
            std::fs::write(log.join("engine.wal"), header).unwrap();
            signer.sign_vote(&vote(voted, 0)).await.unwrap();
            for _ in 0..2 {
                assert_eq!(reconcile_wal(&log, &signer, &store).await.unwrap(), is_lost);
                assert_eq!(log.exists(), !is_lost, "{voted} {logged}");
            }
        }
    }

    /// A node must not wait for the set of a halted chain before its engine runs.
    #[tokio::test]
    async fn nobody_is_asked_about_votes_of_an_ended_era() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let signer = GuardedSigner::open(key, domain(), &dir.path().join("guard")).unwrap();
        signer.sign_vote(&vote(7, 0)).await.unwrap();
        let close = async || {
            let asked = std::future::ready(Err(NodeError::Service("asked")));
            close_forgotten_height(&signer, &store, asked).await
        };
        assert!(close().await.is_err());
        let start = EraStart { era: Era(1), first: Height(7), forced_up_to: 0, l1_block: 1 };
        store.put_eras(&[start]).await.unwrap();
        close().await.unwrap();
    }

    #[tokio::test]
    async fn a_signer_that_keeps_the_lock_votes_on_under_a_majority() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        store.put_set(&EpochSet { quorum: QuorumFraction::MAJORITY, ..set() }).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let signer = GuardedSigner::open(key, domain(), &dir.path().join("guard")).unwrap();
        let signer = signer.recording_whole_votes();
        signer.sign_vote(&vote(7, 0)).await.unwrap();
        assert_eq!(signer.history().await.unwrap().last_vote, None);
        close_forgotten_height(&signer, &store, async { Ok(None) }).await.unwrap();
        signer.sign_vote(&vote(7, 1)).await.unwrap();
    }

    /// Each case has the validator set of the voted height, that of the next height, and whether
    /// the node votes again.
    #[tokio::test]
    async fn a_majority_is_not_asked_twice_for_what_a_node_forgot() {
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let by_majority = EpochSet { quorum: QuorumFraction::MAJORITY, ..set() };
        let alone = Committee::new(vec![set().committee.members()[0]]).unwrap();
        let alone = EpochSet { committee: alone, ..by_majority.clone() };
        for (set, next, votes_again) in [
            (Some(set()), None, true),
            (Some(set()), Some(by_majority.clone()), true),
            (Some(by_majority.clone()), None, false),
            (Some(alone), None, true),
            (None, Some(set()), true),
            (None, Some(by_majority), false),
        ] {
            let next = next.map(Arc::new);
            let ask = async || Ok(next.clone());
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(dir.path(), identity()).await.unwrap();
            if let Some(set) = &set {
                store.put_set(set).await.unwrap();
            }
            let guard = dir.path().join("guard");
            let signer = GuardedSigner::open(key.clone(), domain(), &guard).unwrap();
            close_forgotten_height(&signer, &store, ask()).await.unwrap();
            signer.sign_vote(&vote(7, 0)).await.unwrap();
            close_forgotten_height(&signer, &store, ask()).await.unwrap();
            let again = signer.sign_vote(&vote(7, 1)).await;
            assert_eq!(again.is_ok(), votes_again, "{set:?}, {next:?}");
            signer.sign_vote(&vote(8, 0)).await.unwrap();
            // It voted in a cluster that it no longer knows.
            let later = |round| Vote { era: Era(1), ..vote(9, round) };
            signer.sign_vote(&later(0)).await.unwrap();
            close_forgotten_height(&signer, &store, ask()).await.unwrap();
            let by_majority = set.as_ref().or(next.as_deref()).unwrap().quorum.is_majority();
            assert_eq!(signer.sign_vote(&later(1)).await.is_err(), by_majority, "{set:?}");
        }
    }
}
