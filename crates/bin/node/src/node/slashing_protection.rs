//! Gives the [start-up sequence](ande_signing::slashing_protection::start_up) of slashing protection the
//! node's database, consensus WAL, peers and L1 view.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ande_consensus_api::{SignError, SignedVote, View};
use ande_consensus_bft::recover_log;
use ande_l1::L1View;
use ande_net::peer::{PeerClient, PeerTarget, Subject};
use ande_primitives::{EpochSet, Era, Height, Member, Signature};
use ande_signing::slashing_protection::{Host, LastBlock, PeerReport, Posted, Wait};
use ande_store::Store;
use ande_sync::data_dir::{ENGINE_DIR, remove_dir};
use async_trait::async_trait;
use tokio::sync::watch;
use tracing::{debug, info};

use super::{Node, voting_key::VotingKey};
use crate::error::NodeError;

pub(super) struct NodeHost {
    store: Store,
    wal: PathBuf,
    l1: watch::Receiver<L1View>,
    settles: bool,
    has_block_sources: bool,
    client: Arc<PeerClient>,
    subject: Subject,
    /// A remote signer's lease already keeps a second node from signing, and a failover must not
    /// wait until the peers have dropped the previous node.
    has_lease: bool,
    view: watch::Sender<View>,
}

impl NodeHost {
    pub(super) fn new(node: &Node, key: &VotingKey) -> Self {
        Self {
            store: node.store.clone(),
            wal: node.config.data_dir.join(ENGINE_DIR),
            l1: node.l1.clone(),
            settles: node.config.settles(),
            has_block_sources: !node.config.follow_sources.is_empty(),
            client: node.peer_client.clone(),
            subject: Subject { signer: key.consensus.address(), node: node.keys.node.id() },
            has_lease: key.remote().is_some(),
            view: node.view.clone(),
        }
    }
}

impl From<SignError> for NodeError {
    fn from(error: SignError) -> Self {
        Self::Sign(error)
    }
}

#[async_trait]
impl Host for NodeHost {
    type Error = NodeError;

    fn latest(&self) -> Height {
        self.store.latest()
    }

    fn era_of(&self, height: Height) -> Era {
        self.store.era_of(height)
    }

    async fn last_block(&self) -> Result<Option<LastBlock>, NodeError> {
        Ok(self.store.commit_at(self.latest()).await?.map(|commit| {
            let age = ande_util::clock::now_ms().saturating_sub(commit.block.header.timestamp_ms);
            LastBlock { certificate: commit.certificate, age: Duration::from_millis(age) }
        }))
    }

    async fn set_at(&self, height: Height) -> Result<Option<Arc<EpochSet>>, NodeError> {
        Ok(self.store.set_at(height).await?)
    }

    async fn last_set(&self) -> Result<Option<Arc<EpochSet>>, NodeError> {
        Ok(self.store.last_set().await?)
    }

    fn recover_wal(
        &self,
        last_vote: Option<(Height, Signature)>,
    ) -> Result<Option<Height>, NodeError> {
        recover_log(&self.wal, last_vote).map_err(NodeError::Wal)
    }

    fn remove_wal(&self) -> Result<(), NodeError> {
        remove_dir(&self.wal).map_err(NodeError::Wal)
    }

    async fn drop_candidates(&self) -> Result<(), NodeError> {
        Ok(self.store.drop_candidates(self.latest().next()).await?)
    }

    fn posted(&self) -> Posted {
        match self.l1.borrow().tip {
            _ if !self.settles => Posted::Never,
            None => Posted::Unknown,
            // Batch 0 stands for the blocks from before the contract took over.
            Some(tip) if tip.index == 0 => Posted::UpTo(Height(0)),
            Some(tip) => Posted::UpTo(tip.end_height),
        }
    }

    fn has_block_sources(&self) -> bool {
        self.has_block_sources
    }

    async fn ask(&self, member: Member) -> Option<PeerReport> {
        let PeerTarget { node_id, url } = {
            let l1 = self.l1.borrow();
            let registered = l1.endpoint_of(&member)?;
            PeerTarget::new(registered.node_id, &registered.rpc_endpoint).ok()?
        };
        let response = self.client.witness(&url, node_id, self.subject).await;
        let (hello, witness) = response
            .inspect_err(|error| debug!(peer = %node_id, %error, "a validator did not respond"))
            .ok()?;
        let has_twin = match hello.signer == Some(self.subject.signer) {
            true => !witness.is_own(),
            false => witness.is_connected,
        };
        Some(PeerReport {
            tip: (hello.era, hello.height),
            vote: witness.vote.map(|(vote, signature)| SignedVote { vote, signature }),
            has_twin: has_twin && !self.has_lease,
        })
    }

    fn show(&self, wait: &Wait) {
        info!(reason = %wait, "not voting yet");
        self.view.send_modify(|view| view.abstention = Some(wait.to_string()));
    }
}
