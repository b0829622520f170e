//! Validator sets that come from the `[[cluster]]` sections of the configuration instead of from a
//! contract.
//!
//! Each `[[cluster]]` is an era with one epoch and one validator set. Verifying blocks, catching up
//! and reorgs therefore follow the same rules as on a chain with contracts.

mod change;
mod config_file;
mod left_behind;
mod members;

use alloy_primitives::B256;
use ande_primitives::{
    Committee, Epoch, EpochSet, Era, Height, Member, QuorumFraction, ScheduleMode, ScheduleRules,
};
use ande_store::{ChainReader, EraStart, Store};

pub use change::{CLUSTER_ADDRESS, ClusterChange};
pub use left_behind::LeftBehind;
pub use members::Members;

use ande_config::{ClusterConfig, ConfigError, ConfigProblems, NodeConfig, RawCluster};

use crate::error::MembershipError;

/// Database key of the clusters that the chain has added.
const CLUSTERS_KEY: &str = "clusters";

/// Returns the configured clusters, followed by those that the chain has added since. The database
/// has the latter because not every node can write its configuration file.
///
/// # Errors
/// The database cannot be read.
pub async fn load_clusters(
    configured: &[ClusterConfig],
    store: &Store,
) -> Result<Vec<ClusterConfig>, MembershipError> {
    Ok(with_kept(configured, store.meta(CLUSTERS_KEY).await?))
}

/// Like [`load_clusters`], for tools. The node may be running.
///
/// # Errors
/// The data directory cannot be read.
pub async fn known_clusters(config: &NodeConfig) -> Result<Vec<ClusterConfig>, MembershipError> {
    let kept = match ChainReader::find(&config.data_dir).await? {
        Some(chain) => chain.meta(CLUSTERS_KEY).await?,
        None => None,
    };
    Ok(with_kept(&config.clusters, kept))
}

fn with_kept(configured: &[ClusterConfig], kept: Option<Vec<u8>>) -> Vec<ClusterConfig> {
    let kept: Option<Vec<RawCluster>> = kept.and_then(|text| serde_json::from_slice(&text).ok());
    let kept = kept.and_then(|raw| ClusterConfig::read(raw).ok()).unwrap_or_default();
    let mut clusters = configured.to_vec();
    let (mut same, later) = match kept.split_at_checked(configured.len()) {
        Some((same, later)) => (same.iter().zip(configured), later),
        None => return clusters,
    };
    if same.all(|(kept, configured)| decides_alike(kept, configured)) {
        clusters.extend_from_slice(later);
    }
    clusters
}

/// Whether two clusters produce the same blocks. The endpoints of their members may differ.
fn decides_alike(a: &ClusterConfig, b: &ClusterConfig) -> bool {
    let keys = |it: &ClusterConfig| -> Vec<_> {
        it.members.iter().map(|member| (member.signer, member.node_id)).collect()
    };
    (a.first, a.mode, a.rotation_interval) == (b.first, b.mode, b.rotation_interval)
        && keys(a) == keys(b)
}

/// Stores the clusters for [`load_clusters`].
async fn keep(clusters: &[ClusterConfig], store: &Store) -> Result<(), MembershipError> {
    let raw: Vec<RawCluster> = clusters.iter().map(RawCluster::from).collect();
    Ok(store.put_meta(CLUSTERS_KEY, serde_json::json!(raw).to_string().as_bytes()).await?)
}

/// Stores the validator set and the first height of each cluster. Replaces stored clusters that
/// have no block on this node yet.
///
/// # Errors
/// [`MembershipError::ClusterChanged`] if stored blocks were produced by another cluster.
pub async fn store_cluster_sets(
    clusters: &[ClusterConfig],
    store: &Store,
) -> Result<(), MembershipError> {
    let mut sets = Vec::with_capacity(clusters.len());
    let mut starts = Vec::new();
    let mut of_contract = 0..0;
    for cluster in clusters {
        let era = cluster.era;
        if cluster.fallback.is_some() {
            of_contract = sets.last().map_or(0, |before: &EpochSet| before.era.0 + 1)..era.0;
        }
        sets.push(set(era, cluster)?);
        if era > Era(0) {
            starts.push(EraStart { era, first: cluster.first, forced_up_to: 0, l1_block: 0 });
        }
    }
    let known = store.eras();
    for era in (0..=store.era().0).filter(|era| !of_contract.contains(era)).map(Era) {
        let Some(stored) = store.set_in(era, Epoch(0)).await? else { break };
        let of_era = |starts: &[EraStart]| starts.iter().find(|it| it.era == era).copied();
        let is_same = sets.contains(&stored) && of_era(&starts) == of_era(&known);
        if !is_same {
            let first = of_era(&known).map_or(Height(1), |start| start.first);
            if store.latest() >= first {
                return Err(MembershipError::ClusterChanged { number: era.0 + 1 });
            }
            store.take_back_eras(era).await?;
            break;
        }
    }
    for set in &sets {
        store.put_set(set).await?;
    }
    for start in starts {
        if start.era > store.era() {
            store.put_eras_up_to(start.first, start.era).await?;
        }
    }
    // Without L1 every certified block is final. Only a further cluster can reorg it.
    store.set_settled(Height(u64::MAX), Height(u64::MAX)).await?;
    Ok(())
}

fn set(era: Era, cluster: &ClusterConfig) -> Result<EpochSet, MembershipError> {
    let refused = |error: &dyn core::fmt::Display| {
        ConfigError::Problems(ConfigProblems(vec![format!("[[cluster]]: {error}")]))
    };
    let rules = cluster.mode.rules();
    let voters = if rules.only_first_votes { 1 } else { cluster.members.len() };
    let members = (1..)
        .zip(&cluster.members[..voters])
        .map(|(id, member)| Member { signer: member.signer, weight: 1, id })
        .collect();
    // A leader that stays until it fails is expressed as a single endless window.
    let mode = match rules.schedule {
        Some(ScheduleMode::Wheel) => ScheduleMode::Wheel,
        _ => ScheduleMode::Ranked,
    };
    let interval = cluster.rotation_interval.unwrap_or(ScheduleRules::ONE_WINDOW);
    Ok(EpochSet {
        era,
        epoch: Epoch(0),
        set_id: era.0 + 1,
        seed: B256::ZERO,
        rules: ScheduleRules::new(mode, interval, ScheduleRules::ENDLESS, 0)
            .map_err(|error| refused(&error))?,
        quorum: QuorumFraction::MAJORITY,
        committee: Committee::new(members).map_err(|error| refused(&error))?,
        l1_block: 0,
    })
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Address;
    use ande_config::Mode;
    use ande_consensus_api::{Parent, StartHeight};
    use ande_primitives::Skip;

    use super::*;
    use crate::test_support::{chain, cluster, identity};

    #[tokio::test]
    async fn clusters_change_as_long_as_they_have_made_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let (first, other) = (cluster(1, Mode::Raft, &[1, 2, 3]), cluster(1, Mode::Raft, &[1, 2]));
        let later = |height| cluster(height, Mode::Health, &[2, 3]);
        let committee =
            async |height| store.set_at(Height(height)).await.unwrap().unwrap().committee.size();
        for (clusters, sizes) in [
            (vec![other.clone()], [2, 2]),
            (vec![first.clone(), later(50)], [3, 2]),
            (vec![first.clone(), later(60)], [3, 3]),
            (vec![first.clone()], [3, 3]),
            (vec![first.clone(), later(50)], [3, 2]),
        ] {
            store_cluster_sets(&clusters, &store).await.unwrap();
            assert_eq!([committee(49).await, committee(50).await], sizes, "{clusters:?}");
        }
        let chain = chain(1);
        store.commit(&chain[0]).await.unwrap();
        let heads = *store.heads().borrow();
        assert_eq!((heads.safe, heads.finalized), (Height(1), Height(1)), "nothing is more final");
        let refused = store_cluster_sets(&[other, later(50)], &store).await;
        std::assert_matches!(refused, Err(MembershipError::ClusterChanged { number: 1 }));
        store_cluster_sets(&[first, later(70)], &store).await.unwrap();
    }

    #[tokio::test]
    async fn eras_of_a_contract_are_not_those_of_clusters() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let fallback = ande_config::Fallback {
            contract_era: Era(64),
            epoch: Epoch(0),
            owner: Address::ZERO,
            signatures: Vec::new(),
        };
        let before = cluster(1, Mode::Raft, &[1, 2, 3]);
        store_cluster_sets(std::slice::from_ref(&before), &store).await.unwrap();
        store.put_eras_up_to(Height(30), Era(64)).await.unwrap();
        store.put_set(&EpochSet { era: Era(64), ..set(Era(64), &before).unwrap() }).await.unwrap();
        let after = ClusterConfig {
            era: Era(128),
            fallback: Some(fallback),
            ..cluster(50, Mode::Raft, &[2, 3])
        };
        let last = ClusterConfig { era: Era(129), ..cluster(70, Mode::Raft, &[2]) };
        store_cluster_sets(&[before, after, last], &store).await.unwrap();
        for (height, era, members) in [(29, 0, 3), (49, 64, 3), (50, 128, 2), (70, 129, 1)] {
            let found = store.set_at(Height(height)).await.unwrap().unwrap();
            assert_eq!((found.era, found.committee.size()), (Era(era), members), "height {height}");
        }
    }

    #[test]
    fn a_mode_is_a_set_with_a_schedule() {
        for (mode, voters, tolerated, leaders) in [
            (Mode::Single, 1, 0, [1, 1, 1]),
            (Mode::Raft, 3, 1, [1, 1, 1]),
            (Mode::Health, 3, 1, [1, 1, 1]),
            (Mode::Rotating, 3, 1, [3, 1, 3]),
        ] {
            let set = set(Era(0), &cluster(1, mode, &[1, 2, 3])).unwrap();
            assert_eq!(set.committee.size(), voters, "{mode:?}");
            assert_eq!(set.committee.fault_tolerance(set.quorum), tolerated, "{mode:?}");
            let leader = |window: u64| set.proposer_address(Height(10 * window + 1), Skip(0));
            assert_eq!([0, 1, 2].map(leader), leaders.map(Address::repeat_byte), "{mode:?}");
            // A replacement leader either keeps the lead or returns it with the next window.
            let base = set.rules.skip_base(Height(9), Skip(1), Height(10));
            let keeps = matches!(mode, Mode::Single | Mode::Raft);
            assert_eq!(base, Skip(u32::from(keeps)), "{mode:?}");
        }
    }

    #[test]
    fn members_that_were_named_anew_begin_with_the_first() {
        let (height, skip) = (Height(9), Skip(1));
        let parent = Parent { height, hash: B256::ZERO, era: Era(0), skip, timestamp_ms: 0 };
        for (era, expected) in [(0, Skip(1)), (1, Skip(0))] {
            let set = set(Era(era), &cluster(1, Mode::Raft, &[1, 2, 3])).unwrap();
            assert_eq!(StartHeight::after(parent, set.into()).skip_base, expected, "era {era}");
        }
    }
}
