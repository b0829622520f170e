//! What a validator may no longer sign when its sign guard, the engine's log and its chain do not go together.

use std::{path::Path, sync::Arc, time::Duration};

use ande_consensus_bft::recover_log;
use ande_l1::L1View;
use ande_primitives::{Domain, EpochSet, Height, ValidatorKey};
use ande_store::{GuardedSigner, HighWater, Store};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::{data_dir::remove_dir, error::NodeError};

/// A settlement chain that cannot be read after so long is not waited for. One failed request says little.
const OUTAGE: Duration = Duration::from_secs(10);

/// Removes a log of the engine that does not go with what was signed last. Tells whether the log lacks what the signer is
/// bound to.
pub(super) async fn fit_log(
    dir: &Path,
    signer: &GuardedSigner,
    store: &Store,
) -> Result<bool, NodeError> {
    let logged = recover_log(dir, signer.last_vote()).map_err(NodeError::EngineLog)?;
    let (Some(high), next) = (signer.high_water(), store.latest().next()) else { return Ok(false) };
    // The engine would take the signatures of the ended era out of it instead of making new ones.
    let is_ended = high.height == next && high.era < store.era_of(next);
    if is_ended {
        store.drop_candidates(next).await?;
    }
    // It is lost, or it or the chain is from a backup.
    let is_beyond = high.height > next || high.height == next && logged != Some(next);
    let is_old = is_beyond && high.era >= store.era_of(high.height);
    if is_ended || is_old {
        remove_dir(dir).map_err(|source| NodeError::Rewind { source })?;
    }
    Ok(is_old)
}

/// The engine's log is lost, and with it which block this node is bound to. Two thirds of the votes
/// tolerate some nodes that forgot, a majority none: two different blocks could be certified. So this
/// node votes no more for the highest height that it voted for. When the set of that height is not known
/// here, `next` says how many decide: the set of the next height. Votes of an ended era bind nobody.
pub(super) async fn close_forgotten_height(
    signer: &GuardedSigner,
    store: &Store,
    next: impl Future<Output = Result<Option<Arc<EpochSet>>, NodeError>>,
) -> Result<(), NodeError> {
    let counts = |high: &HighWater| high.era >= store.era_of(high.height);
    let Some(high) = signer.high_water().filter(counts) else { return Ok(()) };
    let set = match store.set_at(high.height).await? {
        Some(set) => Some(set),
        None => next.await?,
    };
    // The set of an earlier era says nothing of how many decide in that of the vote.
    let has_others = |set: &EpochSet| set.committee.size() > 1 || set.era < high.era;
    if !set.is_some_and(|set| set.quorum.is_majority() && has_others(&set)) {
        return Ok(());
    }
    warn!(
        height = high.height.0,
        "the engine's log is lost or damaged; this node does not vote for this height again. If the others cannot \
         decide it, let a new [[cluster]] begin with it on all nodes, or with [l1] the contract a new era"
    );
    signer.close_votes(high.era, high.height).await.map_err(NodeError::Sign)
}

/// A guard without votes may stand for one that was lost, and a node that catches up has its old turns again. So it
/// waits for the settlement chain, and signs no vote for a height that is in an accepted batch.
/// In an outage a node with blocks goes on after a while, and closes them when it can.
pub(super) async fn close_posted_heights(
    signer: &Arc<GuardedSigner>,
    store: &Store,
    mut l1: watch::Receiver<L1View>,
) -> Result<(), NodeError> {
    if signer.high_water().is_some() {
        return Ok(());
    }
    info!("the sign guard has no votes yet; the first one waits for the settlement chain");
    let mut closing = Box::pin(close_when_known(signer.clone(), store.clone(), l1.clone()));
    // Beside a chain the guard has closed the open height, and an outage must not keep the node from following.
    let has_chain = store.latest() > Height(0);
    let outage = async {
        tokio::time::sleep(OUTAGE).await;
        l1.wait_for(|view| view.error.is_some()).await.is_ok()
    };
    tokio::select! {
        Some(closed) = &mut closing => return closed,
        true = outage, if has_chain => {}
        // The reader has ended, and with it the node does.
        else => std::future::pending().await,
    }
    tokio::spawn(async move {
        if let Some(Err(error)) = closing.await {
            warn!(%error, "the heights in accepted batches are not closed");
        }
    });
    Ok(())
}

/// None when the reader ends first.
async fn close_when_known(
    signer: Arc<GuardedSigner>,
    store: Store,
    mut l1: watch::Receiver<L1View>,
) -> Option<Result<(), NodeError>> {
    let tip = l1.wait_for(|view| view.tip.is_some()).await.ok()?.tip?;
    if tip.index == 0 {
        return Some(Ok(()));
    }
    let closed = signer.close_votes(store.era(), tip.end_height).await.map_err(NodeError::Sign);
    Some(closed.inspect(|()| {
        info!(height = tip.end_height.0, "no more votes for heights in accepted batches")
    }))
}

/// A new guard beside an existing chain means that what the key signed last is unknown. The height
/// being decided is given up for this validator, so that nothing in it can be signed twice.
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
            "the sign guard is new but the chain is not; this validator signs nothing for this height"
        );
    }
    Ok(signer)
}

#[cfg(test)]
mod tests {
    use ande_consensus::ConsensusSigner as _;
    use ande_l1::BatchTip;
    use ande_primitives::{Committee, Era, QuorumFraction, Vote};
    use ande_store::EraStart;

    use super::*;
    use crate::{
        data_dir::ENGINE_DIR,
        snapshot::sample::{chain, domain, identity, set, vote},
    };

    #[tokio::test]
    async fn only_a_guard_that_is_newer_than_the_chain_gives_up_the_open_height() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&dir.path().join("data"), identity()).await.unwrap();
        let key = ValidatorKey::from_bytes(&[1; 32]).unwrap();
        let open = |name| open_guard(&key, domain(), &dir.path().join(name), &store).unwrap();
        drop(open("older"));
        store.put_set(&set()).await.unwrap();
        store.commit(&chain(1)[0]).await.unwrap();
        // Only the start that makes a guard knows that it is new.
        drop(open("newer"));
        for (name, signs) in [("older", true), ("newer", false)] {
            let signer = open(name);
            assert_eq!(signer.sign_vote(&vote(2, 0)).await.is_ok(), signs, "{name}");
            signer.sign_vote(&vote(3, 0)).await.unwrap();
        }
    }

    /// An empty store, and a new guard beside it.
    async fn new_node(dir: &Path) -> (Store, Arc<GuardedSigner>) {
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
        // No wrong answer closes one that knows its votes.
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
        assert!(!goes_on(2 * OUTAGE).await);
        store.commit(&chain(1)[0]).await.unwrap();
        assert!(!goes_on(OUTAGE / 2).await && goes_on(2 * OUTAGE).await);
        // The outage ends.
        let tip = BatchTip { index: 2, end_height: Height(7), ..Default::default() };
        reader.send_modify(|view| view.tip = Some(tip));
        drop(l1);
        tokio::time::timeout(6 * OUTAGE, reader.closed()).await.unwrap();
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
                assert_eq!(fit_log(&log, &signer, &store).await.unwrap(), is_lost);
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

    /// What the set of the height is that was voted for, and whether the node votes for it again.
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
