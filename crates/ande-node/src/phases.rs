//! Who makes the chain: the members of `[[cluster]]`, then the validators of a contract, and after a fallback members
//! again.
//!
//! When a height has other makers than the one before, every node binds its data directory and its sign guard to
//! them, and starts again.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ande_l1::L1View;
use ande_primitives::{Height, ValidatorKey};
use ande_sequencer::PeerDirectory;
use ande_store::{ChainReader, GuardError, GuardedSigner, Store};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    config::{LaterContract, NodeConfig},
    error::NodeError,
    fallback,
};

/// Eras that the makers of the chain may still begin before the next ones do: each change of members or halt is one.
pub const ERA_ROOM: u32 = 64;
/// How long a node stands still, while others are beyond the next phase's first height, before it counts as left behind.
const GRACE: Duration = Duration::from_secs(3);

/// The configuration as it counts for the next block of the data directory.
///
/// # Errors
/// The data directory cannot be read.
pub async fn present(config: NodeConfig) -> Result<NodeConfig, NodeError> {
    if config.until().is_none() {
        return Ok(config);
    }
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(config) };
    if fallback::has_begun(&config, &chain).await? {
        return Ok(config.since_fallback());
    }
    let is_bound = config.later_contract.as_ref().is_some_and(|it| is_bound(&chain, it));
    Ok(if is_bound { config.since_contract() } else { config })
}

/// Whether the contract names the validators of the next block.
pub(crate) fn is_bound(chain: &ChainReader, contract: &LaterContract) -> bool {
    chain.identity().consensus == contract.l1.consensus
}

pub(crate) async fn next_height(chain: Option<&ChainReader>) -> Result<Height, NodeError> {
    let tip = match chain {
        Some(chain) => chain.tip().await?,
        None => None,
    };
    Ok(tip.map_or(Height(0), |tip| tip.block.height()).next())
}

/// As many as Linux follows.
const MAX_LINKS: usize = 40;

/// Puts the sign guard of this phase in place where there is one of another. That one stays, with another ending, and
/// comes back with its phase: a node without data goes through all phases again. Interrupted, it goes on at the next
/// start.
///
/// # Errors
/// The files cannot be written.
pub(crate) fn fit_guard(
    configured: &NodeConfig,
    now: &NodeConfig,
    key: Option<&ValidatorKey>,
) -> Result<(), NodeError> {
    // A chain that has one phase has one guard, and a wrong one is refused by those who open it.
    let Some(key) = key.filter(|_| configured.until().is_some()) else { return Ok(()) };
    // A link stays, and the files behind it change places.
    let behind = |link: &PathBuf| std::fs::read_link(link).ok().map(|to| link.with_file_name(to));
    let links = std::iter::successors(Some(now.keys.guard.clone()), behind);
    let guard = &links.take(MAX_LINKS).last().unwrap_or_default();
    let moved = |source| NodeError::MoveGuard { guard: guard.clone(), source };
    let next = guard.with_added_extension("next");
    let is_of = |phase: &NodeConfig| match GuardedSigner::open(key.clone(), phase.domain(), guard) {
        Ok(_) => Ok(true),
        Err(GuardError::WrongDomain { .. }) => Ok(false),
        Err(error) => Err(error),
    };
    if !guard.exists() {
        // Where none is, nobody knows what the key has signed, and the next height is closed.
        if !next.exists() {
            return Ok(());
        }
        std::fs::rename(&next, guard).map_err(moved)?;
    }
    let others = [
        configured.clone(),
        configured.clone().since_contract(),
        configured.clone().since_fallback(),
    ];
    if is_of(now)? || !others.iter().map(is_of).collect::<Result<Vec<_>, _>>()?.contains(&true) {
        return Ok(());
    }
    if next.exists() {
        std::fs::remove_file(&next).map_err(moved)?;
    }
    let [own, other] = [now.settles(), !now.settles()]
        .map(|settles| guard.with_added_extension(if settles { "contract" } else { "cluster" }));
    if own.exists() {
        std::fs::hard_link(own, &next).map_err(moved)?;
    }
    drop(GuardedSigner::open(key.clone(), now.domain(), &next)?);
    std::fs::rename(guard, other).map_err(moved)?;
    std::fs::rename(next, guard).map_err(moved)
}

/// Ends a node when others make the next block: it starts again as what it is then.
///
/// # Errors
/// [`NodeError::NewEra`], unless the node stops before.
pub(crate) async fn watch_height(
    store: Store,
    first: Height,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let mut heads = store.heads();
    let reached = heads.wait_for(|heads| heads.latest.next() >= first);
    match stop.run_until_cancelled(reached).await {
        Some(_) => Err(NodeError::NewEra(store.era().next())),
        None => Ok(()),
    }
}

/// Ends a validator that missed how the others went over to the next phase, and gets no further: a fresh process takes
/// the last blocks before from them. It takes [enough stake](ande_peer::MemberClaims) to say so.
///
/// # Errors
/// [`NodeError::NewEra`], unless the node stops before.
pub(crate) async fn watch_others(
    directory: Arc<PeerDirectory>,
    l1: watch::Receiver<L1View>,
    store: Store,
    first: Height,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let mut book = directory.book();
    let left_behind = async {
        loop {
            let claimed = directory.with_claims(&l1, |claims, _| claims.height()).await;
            if claimed.is_some_and(|height| height >= first) {
                let before = store.latest();
                tokio::time::sleep(GRACE).await;
                if store.latest() == before {
                    return;
                }
            } else if book.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    };
    match stop.run_until_cancelled(left_behind).await {
        Some(()) => Err(NodeError::NewEra(store.era().next())),
        None => Ok(()),
    }
}

#[cfg(test)]
mod left_behind_tests;

#[cfg(test)]
mod tests {
    use ande_consensus::ConsensusSigner as _;

    use super::*;
    use crate::{
        cluster::tests::cluster,
        config::{Mode, RawCluster, usable},
        snapshot::sample::vote,
    };

    /// A data directory can come from another node: the guard alone says of which phase it is.
    #[tokio::test]
    async fn a_guard_of_another_phase_makes_room_and_no_other() {
        let dir = tempfile::tempdir().unwrap();
        let mut raw = usable();
        raw.l1.first_height = Some(600);
        raw.cluster = vec![RawCluster::from(&cluster(1, Mode::Raft, &[1]))];
        let configured = NodeConfig::check(raw, dir.path(), None).unwrap();
        let settled = configured.clone().since_contract();
        let key = ValidatorKey::from_bytes(&[3; 32]).unwrap();
        let guard = &configured.keys.guard;
        let open = |config: &NodeConfig| GuardedSigner::open(key.clone(), config.domain(), guard);

        fit_guard(&configured, &configured, Some(&key)).unwrap();
        assert!(!guard.exists(), "a lost guard is noticed by those who open it");
        open(&configured).unwrap().sign_vote(&vote(7, 0)).await.unwrap();
        fit_guard(&settled, &settled, Some(&key)).unwrap();
        assert!(open(&settled).is_err(), "without phases none makes room");
        fit_guard(&configured, &settled, Some(&key)).unwrap();
        let new = open(&settled).unwrap();
        assert!(!new.is_new() && new.domain() == &settled.domain());
        drop(new);
        assert!(guard.with_added_extension("cluster").exists());

        // The data is lost, and the node goes through both phases again.
        open(&settled).unwrap().sign_vote(&vote(700, 0)).await.unwrap();
        for (phase, height) in
            [(&configured, 7), (&settled, 700), (&configured, 7), (&settled, 700)]
        {
            fit_guard(&configured, phase, Some(&key)).unwrap();
            let signed = open(phase).unwrap().high_water().map(|high| high.height);
            assert_eq!(signed, Some(Height(height)));
        }

        // Interrupted between the two renames.
        std::fs::rename(guard, guard.with_added_extension("next")).unwrap();
        fit_guard(&configured, &settled, Some(&key)).unwrap();
        assert!(!open(&settled).unwrap().is_new());

        let mut other = settled.clone();
        other.chain.l2_chain_id += 1;
        std::fs::remove_file(guard).unwrap();
        drop(open(&other).unwrap());
        fit_guard(&configured, &settled, Some(&key)).unwrap();
        assert!(open(&settled).is_err(), "that of another chain stays");
    }
}
