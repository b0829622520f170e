//! The members, in the place of what is read from a settlement chain.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use alloy_primitives::{Address, U256};
use ande_consensus::AppError;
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

use super::{change::ClusterChange, config_file, keep, known, set, store_sets};
use crate::{
    config::{ClusterConfig, ClusterMember, NodeConfig},
    contract_start,
    error::NodeError,
};

/// How long a node that loses its place is there for others that lack its last block.
const HAND_OVER: Duration = Duration::from_secs(10);

/// Database key of the last [`Reading`].
const LAST_READING: &str = "cluster_changes_read";

/// Written before the changes of a block are applied. A later reading of that block finds the same number of clusters only
/// if the first reading stored nothing, so it repeats the work exactly after a crash.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Reading {
    /// Era and height of the block.
    block: (u32, u64),
    clusters_before: usize,
}

/// Who makes the chain now and who will, as far as the chain says it.
pub(crate) struct Members {
    /// The node's configuration, which gets what changes.
    file: PathBuf,
    store: Store,
    /// First height whose validators a contract names.
    until: Option<Height>,
    clusters: watch::Sender<Vec<ClusterConfig>>,
    view: watch::Sender<L1View>,
}

impl Members {
    /// The members for the next height.
    ///
    /// # Errors
    /// The database cannot be used.
    pub(crate) async fn open(config: &NodeConfig, store: Store) -> Result<Self, NodeError> {
        contract_start::keep(config, &store).await?;
        let members = Self::known(config, store).await?;
        // The process may have ended between this block and what it says.
        if let Some(tip) = members.store.tip().await? {
            members.read(&tip.block).await?;
        }
        if members.clusters.borrow().len() > config.clusters.len() {
            members.write(&members.clusters.borrow());
        }
        Ok(members)
    }

    /// Those of configuration and database, whatever the last block says.
    pub(crate) async fn known(config: &NodeConfig, store: Store) -> Result<Self, NodeError> {
        let clusters = known(&config.clusters, &store).await?;
        Ok(Self {
            file: config.file.clone(),
            until: config.later_contract.as_ref().map(|contract| contract.first),
            view: watch::Sender::new(view(&clusters, store.latest().next())),
            clusters: watch::Sender::new(clusters),
            store,
        })
    }

    /// The list, which changes with the clusters.
    pub(crate) fn view(&self) -> watch::Receiver<L1View> {
        self.view.subscribe()
    }

    /// Whether a node with these keys makes the next blocks, or later ones.
    pub(crate) fn has_place(&self, signer: Address, node_id: NodeId) -> bool {
        let clusters = self.clusters.borrow();
        members_from(&clusters, self.store.latest().next())
            .any(|it| (it.signer, it.node_id) == (signer, node_id))
    }

    /// Follows the chain from cluster to cluster until `stop`.
    ///
    /// # Errors
    /// [`NodeError::NewEra`] when the node with these keys gets or loses its place: it starts again as what it is
    /// now.
    pub(crate) async fn run(
        self: Arc<Self>,
        own: Option<(Address, NodeId)>,
        stop: CancellationToken,
    ) -> Result<(), NodeError> {
        let has_place = || own.is_some_and(|(signer, node_id)| self.has_place(signer, node_id));
        let had_place = has_place();
        let (mut heads, mut view) = (self.store.heads(), self.view());
        while has_place() == had_place {
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                Ok(()) = heads.changed() => {
                    // Not borrowed while the view is written: others borrow the two in the other order.
                    let next = heads.borrow_and_update().latest.next();
                    self.show(next);
                }
                // By what a block says.
                Ok(()) = view.changed() => {}
            }
        }
        if had_place {
            let last = self.store.latest();
            let taken_over = heads.wait_for(|heads| heads.latest > last);
            let taken_over = tokio::time::timeout(HAND_OVER, taken_over);
            if stop.run_until_cancelled(taken_over).await.is_none() {
                return Ok(());
            }
        }
        Err(NodeError::NewEra(self.store.era()))
    }

    fn show(&self, next: Height) {
        self.view.send_if_modified(|old| {
            let view = view(&self.clusters.borrow(), next);
            let differs = old.validators != view.validators;
            *old = view;
            differs
        });
    }

    /// Brings the node's configuration up to date, for people, tools and new nodes; this one has the clusters
    /// in its data directory.
    fn write(&self, clusters: &[ClusterConfig]) {
        if let Err(error) = config_file::complete(&self.file, clusters) {
            let sections: Vec<String> = clusters.iter().map(ClusterConfig::section).collect();
            warn!(
                error = with_causes(&error),
                "the configuration of this node lacks a [[cluster]] that the chain has begun; it should \
                 have these:\n{}",
                sections.join("\n")
            );
        }
    }

    /// Applies the changes in a certified block, at most once: a change that was ignored must not count on a second reading.
    pub(crate) async fn read(&self, block: &Block) -> Result<(), NodeError> {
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
    ) -> Result<(), NodeError> {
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
        store_sets(&clusters, &self.store).await?;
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
            info!(%signer, "a change of the cluster does not count: another came first, or no member signed it");
            return None;
        };
        let new = match new {
            Ok(new) if set(new.era, &new).is_ok() => new,
            wrong => {
                let problems = wrong.err().map(|problems| problems.to_string());
                warn!(%signer, problems, "a change of the cluster does not count: it makes none");
                return None;
            }
        };
        if self.until.is_some_and(|until| new.first >= until) {
            warn!(%signer, "a change of the cluster does not count: the contract names the validators by then");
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

/// Who makes the block at a height, then those who will later; some more than once.
fn members_from(
    clusters: &[ClusterConfig],
    height: Height,
) -> impl Iterator<Item = &ClusterMember> {
    let now = clusters.iter().rposition(|cluster| cluster.first <= height).unwrap_or(0);
    clusters.iter().skip(now).flat_map(|cluster| &cluster.members)
}

/// Who must be known before the block at a height. For the first block of a cluster those before it are
/// listed too: some may not have their last block yet.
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
    use super::*;
    use crate::{
        cluster::tests::cluster,
        config::{Mode, RawCluster, usable},
        snapshot::sample::identity,
    };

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
        store_sets(std::slice::from_ref(&first), &store).await.unwrap();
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
            // Of the same cluster as the one before.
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
        // A node that cannot write its configuration has it all the same.
        let known = known(&[first], &members.store).await.unwrap();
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
        store_sets(&config.clusters, &store).await.unwrap();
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
