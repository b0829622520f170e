//! The phases of a chain: the members of `[[cluster]]`, then the validators of a contract, and
//! after a fallback a cluster again.
//!
//! At the first height of a phase, every node binds its data directory and its slashing protection
//! file to the new phase, and restarts.

use std::{path::PathBuf, sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_config::{LaterContract, NodeConfig};
use ande_l1::L1View;
use ande_primitives::{Era, Height, ValidatorKey};
use ande_sequencer::PeerDirectory;
use ande_signing::slashing_protection::{GuardError, GuardedSigner};
use ande_store::{ChainIdentity, ChainReader, Store};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::error::MembershipError;

/// Number of eras that are reserved for the current phase when the next phase is prepared. Each
/// cluster change or halt uses one era.
pub const ERA_ROOM: u32 = 64;
/// A node counts as left behind if it gets no block for this long while the others are already in
/// the next phase.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the configuration of the phase that applies to the next block of the data directory.
///
/// # Errors
/// The data directory cannot be read.
pub async fn present(config: NodeConfig) -> Result<NodeConfig, MembershipError> {
    if config.until().is_none() {
        return Ok(config);
    }
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(config) };
    if has_left_contract(&config, &chain).await? {
        return Ok(config.since_fallback());
    }
    let is_bound = config.later_contract.as_ref().is_some_and(|it| is_bound(&chain, it));
    Ok(if is_bound { config.since_contract() } else { config })
}

/// Returns the identity of the chain in the phase that `config` describes. The database stores the
/// identity and rejects any other.
#[must_use]
pub const fn chain_identity(config: &NodeConfig, genesis_hash: B256) -> ChainIdentity {
    ChainIdentity {
        l1_chain_id: config.l1.chain_id,
        consensus: config.l1.consensus,
        coordinator: config.l1.coordinator,
        l2_chain_id: config.chain.l2_chain_id,
        genesis_hash,
    }
}

/// Whether the contract names the validators of the next block.
pub(crate) fn is_bound(chain: &ChainReader, contract: &LaterContract) -> bool {
    chain.identity().consensus == contract.l1.consensus
}

pub(crate) async fn next_height(chain: Option<&ChainReader>) -> Result<Height, MembershipError> {
    let tip = match chain {
        Some(chain) => chain.tip().await?,
        None => None,
    };
    Ok(tip.map_or(Height(0), |tip| tip.block.height()).next())
}

/// Maximum number of symbolic links to follow, as on Linux.
const MAX_LINKS: usize = 40;

/// The paths of a node's slashing protection files.
#[derive(Debug)]
pub struct GuardPaths {
    /// The file in use, after following symbolic links.
    pub current: PathBuf,
    /// The place of the current phase's file while another phase applies.
    pub own: PathBuf,
    /// The place of the other phase's file.
    pub other: PathBuf,
}

impl GuardPaths {
    /// Returns the paths in the phase that `now` describes.
    #[must_use]
    pub fn from_config(now: &NodeConfig) -> Self {
        let behind =
            |link: &PathBuf| std::fs::read_link(link).ok().map(|to| link.with_file_name(to));
        let links = std::iter::successors(Some(now.keys.guard.clone()), behind);
        let current = links.take(MAX_LINKS).last().unwrap_or_default();
        let [own, other] = [now.settles(), !now.settles()].map(|settles| {
            current.with_added_extension(if settles { "contract" } else { "cluster" })
        });
        Self { current, own, other }
    }
}

/// Switches to the slashing protection file of the phase `now`, if the file in place belongs to
/// another phase.
///
/// The other phase's file is kept under another extension and restored when that phase applies
/// again, because a node that has lost its data goes through all phases again. An interrupted
/// switch continues at the next start.
///
/// # Errors
/// The files cannot be opened or renamed.
pub fn switch_guard(
    configured: &NodeConfig,
    now: &NodeConfig,
    key: Option<&ValidatorKey>,
) -> Result<(), MembershipError> {
    // A chain with a single phase has a single file. A wrong file is rejected when it is opened.
    let Some(key) = key.filter(|_| configured.until().is_some()) else { return Ok(()) };
    let GuardPaths { current: guard, own, other } = &GuardPaths::from_config(now);
    let moved = |source| MembershipError::MoveGuard { guard: guard.clone(), source };
    let next = guard.with_added_extension("next");
    let is_of = |phase: &NodeConfig| match GuardedSigner::open(key.clone(), phase.domain(), guard) {
        Ok(_) => Ok(true),
        Err(GuardError::WrongDomain { .. }) => Ok(false),
        Err(error) => Err(error),
    };
    if !guard.exists() {
        // Without a file, the key's last vote is unknown. Opening it later closes the next height.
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
    if own.exists() {
        std::fs::hard_link(own, &next).map_err(moved)?;
    }
    drop(GuardedSigner::open(key.clone(), now.domain(), &next)?);
    std::fs::rename(guard, other).map_err(moved)?;
    std::fs::rename(next, guard).map_err(moved)
}

/// Waits until the next block belongs to the phase that begins at `first`. Returns an era to signal
/// that the node must restart, or `None` if the node stops first.
pub async fn watch_height(store: Store, first: Height, stop: CancellationToken) -> Option<Era> {
    let mut heads = store.heads();
    let reached = heads.wait_for(|heads| heads.latest.next() >= first);
    stop.run_until_cancelled(reached).await.map(|_| store.era().next())
}

/// Detects a validator that missed the switch to the next phase and is stuck. Returns an era to
/// signal that the node must restart, or `None` if the node stops first.
///
/// The restarted process fetches the missing blocks from the other nodes. A restart needs the
/// claims of [enough stake](ande_net::peer::MemberClaims).
pub async fn watch_others(
    directory: Arc<PeerDirectory>,
    l1: watch::Receiver<L1View>,
    store: Store,
    first: Height,
    stop: CancellationToken,
) -> Option<Era> {
    let mut book = directory.book();
    let left_behind = async {
        loop {
            let claimed = directory.with_claims(&l1, |claims, _| claims.height()).await;
            if claimed.is_some_and(|height| height >= first) {
                let before = store.latest();
                tokio::time::sleep(STALL_TIMEOUT).await;
                if store.latest() == before {
                    return;
                }
            } else if book.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    };
    stop.run_until_cancelled(left_behind).await.map(|()| store.era().next())
}

/// Whether the data directory has already left the contract.
async fn has_left_contract(
    config: &NodeConfig,
    chain: &ChainReader,
) -> Result<bool, MembershipError> {
    let Some(cluster) = config.fallback() else { return Ok(false) };
    let is_free = chain.identity().consensus.is_zero();
    Ok(is_free && chain.eras().await?.iter().any(|start| start.era == cluster.era))
}

#[cfg(test)]
mod left_behind_tests;

#[cfg(test)]
mod tests {
    use ande_config::{Mode, RawCluster, usable};
    use ande_consensus_api::{ConsensusSigner as _, SlashingProtection as _};

    use super::*;
    use crate::test_support::{cluster, vote};

    /// A data directory can come from another node, so only the slashing protection file tells
    /// which phase it belongs to.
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

        switch_guard(&configured, &configured, Some(&key)).unwrap();
        assert!(!guard.exists(), "a lost guard is noticed by those who open it");
        open(&configured).unwrap().sign_vote(&vote(7, 0)).await.unwrap();
        switch_guard(&settled, &settled, Some(&key)).unwrap();
        assert!(open(&settled).is_err(), "without phases none makes room");
        switch_guard(&configured, &settled, Some(&key)).unwrap();
        let new = open(&settled).unwrap();
        assert!(!new.is_new() && new.domain() == &settled.domain());
        drop(new);
        assert!(guard.with_added_extension("cluster").exists());

        // The data is lost, and the node goes through both phases again.
        open(&settled).unwrap().sign_vote(&vote(700, 0)).await.unwrap();
        for (phase, height) in
            [(&configured, 7), (&settled, 700), (&configured, 7), (&settled, 700)]
        {
            switch_guard(&configured, phase, Some(&key)).unwrap();
            let signed =
                open(phase).unwrap().history().await.unwrap().high_water.map(|high| high.height);
            assert_eq!(signed, Some(Height(height)));
        }

        // Interrupted between the two renames.
        std::fs::rename(guard, guard.with_added_extension("next")).unwrap();
        switch_guard(&configured, &settled, Some(&key)).unwrap();
        assert!(!open(&settled).unwrap().is_new());

        let mut other = settled.clone();
        other.chain.l2_chain_id += 1;
        std::fs::remove_file(guard).unwrap();
        drop(open(&other).unwrap());
        switch_guard(&configured, &settled, Some(&key)).unwrap();
        assert!(open(&settled).is_err(), "that of another chain stays");
    }
}
