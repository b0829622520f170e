//! A proposer whose own vote takes long to reach its disk.

use std::{sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_consensus_api::{
    ConsensusSigner, OrderingEngine, SignError,
    conformance::{Cluster, EngineFactory, Member, Options},
};
use ande_primitives::{Checkpoint, Domain, Round, Signature, Vote, VoteKind};
use async_trait::async_trait;
use tokio::sync::RwLock;

use super::Bft;

const ALL: [usize; 4] = [0, 1, 2, 3];

/// Signs no prevote while the test holds the disk.
struct Signer {
    inner: Arc<dyn ConsensusSigner>,
    disk: Arc<RwLock<()>>,
}

#[async_trait]
impl ConsensusSigner for Signer {
    fn address(&self) -> Address {
        self.inner.address()
    }

    fn domain(&self) -> &Domain {
        self.inner.domain()
    }

    async fn sign_vote(&self, vote: &Vote) -> Result<Signature, SignError> {
        if vote.kind == VoteKind::Prevote {
            drop(self.disk.read().await);
        }
        self.inner.sign_vote(vote).await
    }

    async fn sign_checkpoint(&self, checkpoint: &Checkpoint) -> Result<Signature, SignError> {
        self.inner.sign_checkpoint(checkpoint).await
    }

    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Result<Signature, SignError> {
        self.inner.sign_engine(tag, message).await
    }
}

#[derive(Default)]
struct Disks([Arc<RwLock<()>>; 4]);

impl EngineFactory for Disks {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let signer = Signer { inner: member.signer.clone(), disk: self.0[member.index].clone() };
        Box::new(Bft::of(&Member { signer: Arc::new(signer), ..member.clone() }))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn the_others_decide_without_waiting_for_the_vote_of_the_proposer() {
    let disks = Arc::new(Disks::default());
    let options = Options {
        rotation_interval: 1_000,
        propose_timeout: Duration::from_secs(40),
        busy: false,
        ..Options::four()
    };
    let mut cluster = Cluster::started(disks.clone(), options);
    let is_connected = |it: &Cluster| ALL.iter().all(|index| it.view(*index).peers.len() == 3);
    cluster.wait_for("all connections", is_connected).await;
    cluster.wait_height(&ALL, 1).await;
    let proposer = cluster.index_of(cluster.chain(0).all()[0].block.header.proposer);
    let others: Vec<usize> = ALL.into_iter().filter(|index| *index != proposer).collect();

    let held = disks.0[proposer].write().await;
    cluster.submit(&ALL, "one");
    cluster.wait_height(&others, 2).await;
    let commit = &cluster.chain(others[0]).all()[1];
    assert_eq!(commit.certificate.round, Round(0));
    drop(held);
    cluster.wait_height(&ALL, 2).await;
    cluster.stop_all().await;
    cluster.check();
}
