//! The current and future members of a cluster. Other services read them as an [`L1View`], just as
//! they read the validators of a contract.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use alloy_primitives::{Address, U256};
use ande_config::{ClusterConfig, ClusterMember, NodeConfig};
use ande_consensus_api::AppError;
use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_primitives::{Block, Era, Height, NodeId, with_causes};
use ande_sequencer::Membership;
use ande_store::Store;
use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::{change::ClusterChange, config_file, keep, load_clusters, set, store_cluster_sets};
use crate::{contract_start, error::MembershipError};

/// Maximum time for which a node that loses its seat keeps running, for members that still lack its
/// last block.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(10);

/// Database key of the last [`Reading`].
const LAST_READING: &str = "cluster_changes_read";

/// Written before the changes of a block are applied. A later reading of that block finds the same
/// number of clusters only if the first reading stored nothing, so it repeats the work exactly
/// after a crash.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Reading {
    /// Era and height of the block.
    block: (u32, u64),
    clusters_before: usize,
}

/// Tracks the members of the current and future clusters, and applies the changes in certified
/// blocks.
#[derive(Debug)]
pub struct Members {
    /// The node's configuration file, to which new clusters are appended.
    file: PathBuf,
    store: Store,
    /// First height whose validators a contract names.
    until: Option<Height>,
    clusters: watch::Sender<Vec<ClusterConfig>>,
    view: watch::Sender<L1View>,
}

impl Members {
    /// Loads the members for the next height, for a node that is starting.
    ///
    /// # Errors
    /// The database cannot be used.
    pub async fn open(config: &NodeConfig, store: Store) -> Result<Self, MembershipError> {
        contract_start::keep(config, &store).await?;
        let members = Self::known(config, store).await?;
        // The previous process may have ended after storing this block but before applying its
        // changes.
        if let Some(tip) = members.store.tip().await? {
            members.read(&tip.block).await?;
        }
        if members.clusters.borrow().len() > config.clusters.len() {
            members.write(&members.clusters.borrow());
        }
        Ok(members)
    }

    /// Loads the members from the configuration and the database, without applying the changes in
    /// the last block.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn known(config: &NodeConfig, store: Store) -> Result<Self, MembershipError> {
        let clusters = load_clusters(&config.clusters, &store).await?;
        Ok(Self {
            file: config.file.clone(),
            until: config.later_contract.as_ref().map(|contract| contract.first),
            view: watch::Sender::new(view(&clusters, store.latest().next())),
            clusters: watch::Sender::new(clusters),
            store,
        })
    }

    /// Subscribes to the list of members.
    pub fn view(&self) -> watch::Receiver<L1View> {
        self.view.subscribe()
    }

    /// Whether the node with these keys is a member of the current cluster or of a future one.
    pub fn has_seat(&self, signer: Address, node_id: NodeId) -> bool {
        let clusters = self.clusters.borrow();
        members_from(&clusters, self.store.latest().next())
            .any(|it| (it.signer, it.node_id) == (signer, node_id))
    }

    /// Keeps the list of members current until `stop`. Returns the current era when the node with
    /// the keys `own` gains or loses its seat, because it must restart in its new role.
    pub async fn run(
        self: Arc<Self>,
        own: Option<(Address, NodeId)>,
        stop: CancellationToken,
    ) -> Option<Era> {
        let has_seat = || own.is_some_and(|(signer, node_id)| self.has_seat(signer, node_id));
        let had_seat = has_seat();
        let (mut heads, mut view) = (self.store.heads(), self.view());
        while has_seat() == had_seat {
            tokio::select! {
                () = stop.cancelled() => return None,
                Ok(()) = heads.changed() => {
                    // Release `heads` before writing the view: other tasks lock the two in the
                    // opposite order.
                    let next = heads.borrow_and_update().latest.next();
                    self.show(next);
                }
                // A block has changed the cluster.
                Ok(()) = view.changed() => {}
            }
        }
        if had_seat {
            let last = self.store.latest();
            let taken_over = heads.wait_for(|heads| heads.latest > last);
            let taken_over = tokio::time::timeout(HAND_OVER_TIMEOUT, taken_over);
            // The node restarts after a timeout too.
            let _ = stop.run_until_cancelled(taken_over).await?;
        }
        Some(self.store.era())
    }

    fn show(&self, next: Height) {
        self.view.send_if_modified(|old| {
            let view = view(&self.clusters.borrow(), next);
            let differs = old.validators != view.validators;
            *old = view;
            differs
        });
    }

    /// Updates the configuration file for operators, tools and new nodes. A failure is harmless to
    /// this node, which also has the clusters in its database.
    fn write(&self, clusters: &[ClusterConfig]) {
        if let Err(error) = config_file::complete(&self.file, clusters) {
            let sections: Vec<String> = clusters.iter().map(ClusterConfig::section).collect();
            warn!(
                error = with_causes(&error),
                "cannot add the chain's new [[cluster]] to the configuration file; it should have \
                 these sections:\n{}",
                sections.join("\n")
            );
        }
    }

    /// Applies the changes in a certified block, at most once: a change that was ignored must not
    /// count on a second reading.
    ///
    /// # Errors
    /// The database cannot be used.
    pub async fn read(&self, block: &Block) -> Result<(), MembershipError> {
        let genesis = self.store.identity().genesis_hash;
        let changes = block.transactions.iter().filter_map(|raw| ClusterChange::read(raw, genesis));
        self.apply(changes.collect(), block.header.era, block.height()).await
    }

    /// Applies the changes of one block with their signers, all in one write.
    async fn apply(
        &self,
        changes: Vec<(Address, ClusterChange)>,
        era: Era,
        height: Height,
    ) -> Result<(), MembershipError> {
        if changes.is_empty() {
            return Ok(());
        }
        let mut clusters = self.clusters.borrow().clone();
        let reading = Reading { block: (era.0, height.0), clusters_before: clusters.len() };
        let last = self.store.meta(LAST_READING).await?;
        let last = last.and_then(|text| serde_json::from_slice::<Reading>(&text).ok());
        if last.is_some_and(|last| reading.block <= last.block && reading != last) {
            return Ok(());
        }
        self.store.put_meta(LAST_READING, json!(reading).to_string().as_bytes()).await?;
        for (signer, change) in changes {
            clusters.extend(self.accepted(signer, change, &clusters, height.next()));
        }
        if clusters.len() == reading.clusters_before {
            return Ok(());
        }
        keep(&clusters, &self.store).await?;
        store_cluster_sets(&clusters, &self.store).await?;
        self.write(&clusters);
        for new in &clusters[reading.clusters_before..] {
            info!(first_height = new.first.0, members = new.members.len(), "the cluster changes");
        }
        self.clusters.send_replace(clusters);
        self.show(height.next());
        Ok(())
    }

    /// The cluster that a change adds to `clusters` from `next` on, if the change counts.
    fn accepted(
        &self,
        signer: Address,
        change: ClusterChange,
        clusters: &[ClusterConfig],
        next: Height,
    ) -> Option<ClusterConfig> {
        let Some(new) = change.apply(signer, clusters, next) else {
            info!(%signer, "ignoring a cluster change: another change came first, or no member signed it");
            return None;
        };
        let new = match new {
            Ok(new) if set(new.era, &new).is_ok() => new,
            wrong => {
                let problems = wrong.err().map(|problems| problems.to_string());
                warn!(%signer, problems, "ignoring a cluster change: the new cluster is invalid");
                return None;
            }
        };
        if self.until.is_some_and(|until| new.first >= until) {
            warn!(%signer, "ignoring a cluster change: the contract takes over before it would begin");
            return None;
        }
        Some(new)
    }
}

#[async_trait]
impl Membership for Members {
    async fn follow(&self, block: &Block) -> Result<(), AppError> {
        self.read(block).await.map_err(|error| AppError::Fatal(with_causes(&error)))
    }
}

/// Returns the members at a height, followed by those of later clusters. A member may appear more
/// than once.
fn members_from(
    clusters: &[ClusterConfig],
    height: Height,
) -> impl Iterator<Item = &ClusterMember> {
    let now = clusters.iter().rposition(|cluster| cluster.first <= height).unwrap_or(0);
    clusters.iter().skip(now).flat_map(|cluster| &cluster.members)
}

/// Lists the nodes that must be peers before the block at a height. For the first block of a
/// cluster the list includes the previous members, because some of them may still lack their last
/// block.
fn view(clusters: &[ClusterConfig], height: Height) -> L1View {
    let mut seen = BTreeSet::new();
    let members = members_from(clusters, Height(height.0.saturating_sub(1)));
    let validators = (1..)
        .zip(members.filter(|member| seen.insert(member.node_id)))
        .map(|(id, member)| ValidatorInfo {
            id,
            owner: member.signer,
            signer: member.signer,
            node_id: member.node_id,
            rpc_endpoint: member.endpoint.to_string(),
            stake: U256::ZERO,
            weight: U256::ONE,
            status: ValidatorStatus::Active,
        })
        .collect();
    L1View { validators, launched: true, ..L1View::default() }
}

#[cfg(test)]
mod tests {
    use ande_config::{Mode, RawCluster, usable};

    use super::*;
    use crate::test_support::{cluster, identity};

    #[test]
    fn who_comes_later_is_known_before() {
        let clusters = [cluster(1, Mode::Raft, &[1, 2, 3]), cluster(50, Mode::Raft, &[4, 3, 2])];
        let known = |height| -> Vec<(u32, Address)> {
            view(&clusters, Height(height)).validators.iter().map(|it| (it.id, it.signer)).collect()
        };
        let all =
            |keys: &[u8]| (1..).zip(keys.iter().map(|key| Address::repeat_byte(*key))).collect();
        for (height, keys) in
            [(1, &[1, 2, 3, 4][..]), (49, &[1, 2, 3, 4]), (50, &[1, 2, 3, 4]), (51, &[4, 3, 2])]
        {
            let expected: Vec<(u32, Address)> = all(keys);
            assert_eq!(known(height), expected, "height {height}");
        }
    }

    #[tokio::test]
    async fn a_change_counts_once_and_is_in_the_configuration_then() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let file = dir.path().join("node.toml");
        let first = cluster(1, Mode::Raft, &[1]);
        std::fs::write(&file, format!("{}[log]\nfilter = \"info\"", first.section())).unwrap();
        store_cluster_sets(std::slice::from_ref(&first), &store).await.unwrap();
        let members = Members {
            file: file.clone(),
            until: None,
            clusters: watch::Sender::new(vec![first.clone()]),
            view: watch::Sender::default(),
            store,
        };
        let (member, stranger) = (Address::repeat_byte(1), Address::repeat_byte(9));
        let change = |keys: &[u8]| -> ClusterChange {
            let cluster = RawCluster::from(&cluster(2, Mode::Raft, keys));
            serde_json::from_value(json!({ "after": 1, "cluster": cluster })).unwrap()
        };
        for (signer, keys, begun) in [
            (stranger, &[9][..], 0),
            (member, &[], 0),
            (member, &[1, 2], 1),
            // This change follows the same cluster as the previous change.
            (member, &[1, 2, 3], 1),
        ] {
            members.apply(vec![(signer, change(keys))], Era(0), Height(7)).await.unwrap();
            assert_eq!(members.store.era(), Era(begun), "{signer} {keys:?}");
        }
        let set = members.store.set_at(Height(8)).await.unwrap().unwrap();
        assert_eq!(set.committee.size(), 2);
        let text = std::fs::read_to_string(&file).unwrap();
        assert!(text.ends_with(&members.clusters.borrow()[1].section()), "{text}");
        assert_eq!(members.clusters.borrow()[1].first, Height(8));
        // A node that cannot write its configuration still has the cluster in its database.
        let known = load_clusters(&[first], &members.store).await.unwrap();
        assert_eq!(known, *members.clusters.borrow());
    }

    #[tokio::test]
    async fn a_change_that_was_ignored_does_not_count_after_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), identity()).await.unwrap();
        let mut raw = usable();
        (raw.mode, raw.l1) = (Some(Mode::Raft), Default::default());
        raw.cluster = vec![RawCluster::from(&cluster(1, Mode::Raft, &[1]))];
        let config = NodeConfig::check(raw, dir.path(), None).unwrap();
        store_cluster_sets(&config.clusters, &store).await.unwrap();
        let change = |after: u32, first: u64| {
            let cluster = RawCluster::from(&cluster(first, Mode::Raft, &[1, 2]));
            let change = serde_json::from_value(json!({ "after": after, "cluster": cluster }));
            (Address::repeat_byte(1), change.unwrap())
        };
        // The first process crashed before it stored the changes.
        let interrupted = json!(Reading { block: (0, 7), clusters_before: 1 }).to_string();
        store.put_meta(LAST_READING, interrupted.as_bytes()).await.unwrap();
        for start in 1..=2 {
            let members = Members::known(&config, store.clone()).await.unwrap();
            let in_wrong_order = vec![change(2, 20), change(1, 10)];
            members.apply(in_wrong_order, Era(0), Height(7)).await.unwrap();
            assert_eq!(store.era(), Era(1), "start {start}");
        }
        let members = Members::known(&config, store.clone()).await.unwrap();
        members.apply(vec![change(2, 20)], Era(0), Height(8)).await.unwrap();
        assert_eq!(store.era(), Era(2), "a later block counts");
    }
}
