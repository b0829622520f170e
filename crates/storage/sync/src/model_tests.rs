//! Replays the traces of `model/fallback.qnt` on a real data directory, with the functions that a
//! node calls at start-up.

mod parameters;
#[path = "../../../../model/traces.rs"]
mod traces;

use std::sync::LazyLock;

use ande_config::{ClusterConfig, Fallback, Mode, NodeConfig, RawCluster, RawConfig, usable};
use ande_membership::{
    FallbackFault, MembershipError, begin_fallback, chain_identity, present, sign_fallback,
    test_support::{certified, chain, cluster, genesis, identity, set},
};
use ande_primitives::{Commit, Committee, Epoch, EpochSet, Era, Height, Member, ValidatorKey};
use ande_store::{ChainReader, EraStart, Store};
use serde::Deserialize;
use tempfile::TempDir;

use crate::{data_dir::remove_wal, open_store};

/// Key seeds. A validator's seed is its id.
const OWNER: u8 = 100;
const IMPOSTOR: u8 = 101;

/// Longer than any trace.
static SAMPLE_CHAIN: LazyLock<Vec<Commit>> = LazyLock::new(|| chain(32));

#[derive(Deserialize)]
struct Step {
    event: Event,
    state: State,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct State {
    /// The era of each block.
    chain: Vec<u32>,
    finalized: u64,
    has_left: bool,
}

#[derive(Deserialize)]
#[serde(tag = "tag", content = "value")]
enum Event {
    Create,
    CommitBlock { era: u32, epoch: u64 },
    StoreSet { era: u32, epoch: u64, weights: Vec<(u8, u64)> },
    StoreEra { era: u32, first: u64 },
    Finalize(u64),
    ReadOwner,
    Restart,
    StartWithFallback { file: File, trusted: bool, crashes: bool, verdict: Verdict },
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    first: u64,
    cluster_era: u32,
    era: u32,
    epoch: u64,
    names_true_owner: bool,
    signed_by_named_owner: bool,
    signers: Vec<u8>,
}

#[derive(Debug, PartialEq, Deserialize)]
#[serde(tag = "tag")]
enum Verdict {
    Waits,
    Leaves,
    TooEarly,
    OwnerUnsigned,
    Finalized,
    UnknownEpoch,
    NoQuorum,
    WrongOwner,
    Unverified,
}

fn verdict_of(started: &Result<NodeConfig, MembershipError>) -> Verdict {
    match started {
        Ok(config) if config.settles() => Verdict::Waits,
        Ok(_) => Verdict::Leaves,
        Err(MembershipError::NoFallback(_)) => Verdict::OwnerUnsigned,
        Err(MembershipError::FallbackRefused { .. }) => Verdict::NoQuorum,
        Err(MembershipError::Fallback(fault)) => match fault {
            FallbackFault::TooEarly(_) => Verdict::TooEarly,
            FallbackFault::Finalized { .. } => Verdict::Finalized,
            FallbackFault::UnknownEpoch { .. } => Verdict::UnknownEpoch,
            FallbackFault::WrongOwner { .. } => Verdict::WrongOwner,
            FallbackFault::Unverified(_) => Verdict::Unverified,
        },
        Err(error) => panic!("the model has no such outcome: {error}"),
    }
}

fn key(seed: u8) -> ValidatorKey {
    ValidatorKey::from_bytes(&[seed; 32]).unwrap()
}

struct Node {
    dir: TempDir,
    /// The open database of a running node.
    store: Option<Store>,
    /// The fallback that the node has obeyed, which stays in its configuration.
    obeyed: Option<ClusterConfig>,
}

impl Node {
    fn new() -> Self {
        Self { dir: tempfile::tempdir().unwrap(), store: None, obeyed: None }
    }

    fn store(&self) -> &Store {
        self.store.as_ref().unwrap()
    }

    fn config(&self, fallback: Option<&ClusterConfig>) -> NodeConfig {
        let chain = serde_json::from_str(r#"{"executor": "none"}"#).unwrap();
        let mut raw = RawConfig { chain, ..usable() };
        raw.l1.consensus = Some(identity().consensus.to_string());
        raw.l1.coordinator = Some(identity().coordinator.to_string());
        raw.cluster = fallback.into_iter().map(RawCluster::from).collect();
        NodeConfig::check(raw, self.dir.path(), None).unwrap()
    }

    async fn stop(&mut self) {
        if let Some(store) = self.store.take() {
            store.close().await;
        }
    }

    async fn start(
        &mut self,
        file: Option<ClusterConfig>,
        trusted: bool,
        crashes: bool,
    ) -> Verdict {
        self.stop().await;
        let config = present(self.config(file.as_ref())).await.unwrap();
        let started = begin_fallback(config, trusted, remove_wal).await;
        let verdict = verdict_of(&started);
        self.obeyed = file.filter(|_| verdict == Verdict::Leaves);
        if let Some(config) = started.ok().filter(|_| !crashes) {
            let identity = chain_identity(&config, genesis().hash());
            self.store = Some(open_store(&config, identity).await.unwrap());
        }
        verdict
    }

    async fn signed(&self, file: File) -> ClusterConfig {
        let owner = if file.names_true_owner { OWNER } else { IMPOSTOR };
        let fallback = Some(Fallback {
            contract_era: Era(file.era),
            epoch: Epoch(file.epoch),
            owner: key(owner).address(),
            signatures: Vec::new(),
        });
        let members = cluster(file.first, Mode::Raft, &[1]);
        let mut section = ClusterConfig { era: Era(file.cluster_era), fallback, ..members };
        let config = self.config(None);
        for seed in file.signers.into_iter().chain(file.signed_by_named_owner.then_some(owner)) {
            section = sign_fallback(&config, section, &key(seed)).await.unwrap();
        }
        section
    }

    async fn commit(&self, era: Era, epoch: Epoch) {
        let latest = self.store().latest();
        let mut block = SAMPLE_CHAIN[latest.0 as usize].block.clone();
        (block.header.era, block.header.epoch) = (era, epoch);
        if let Some(parent) = self.store().commit_at(latest).await.unwrap() {
            block.header.parent_hash = parent.block.hash();
        }
        assert_eq!(self.store().era_of(block.height()), era);
        self.store().commit(&certified(block, &[key(1)])).await.unwrap();
    }

    async fn state(&self) -> State {
        let all = Height(1)..=Height(u64::MAX);
        let (commits, finalized, identity) = if let Some(store) = &self.store {
            let finalized = store.heads().borrow().finalized;
            (store.commits(all, usize::MAX).await, finalized, *store.identity())
        } else {
            let reader = ChainReader::find(&self.config(None).data_dir).await.unwrap().unwrap();
            let finalized = reader.finalized().await.unwrap();
            (reader.commits(all, usize::MAX).await, finalized, *reader.identity())
        };
        let chain = commits.unwrap().iter().map(|commit| commit.block.header.era.0).collect();
        State { chain, finalized: finalized.0, has_left: identity.consensus.is_zero() }
    }
}

#[tokio::test]
async fn a_node_reorgs_and_falls_back_as_the_model_does() {
    let mut node = Node::new();
    for (Step { event, state }, place) in traces::steps("fallback") {
        match event {
            Event::Create => {
                node.stop().await;
                node = Node::new();
                node.start(None, false, false).await;
            }
            Event::CommitBlock { era, epoch } => node.commit(Era(era), Epoch(epoch)).await,
            Event::StoreSet { era, epoch, weights } => {
                let member =
                    |(id, weight)| Member { signer: key(id).address(), weight, id: id.into() };
                let committee = Committee::new(weights.into_iter().map(member).collect()).unwrap();
                let set = EpochSet { era: Era(era), epoch: Epoch(epoch), committee, ..set() };
                node.store().put_set(&set).await.unwrap();
            }
            Event::StoreEra { era, first } => {
                let (era, first) = (Era(era), Height(first));
                let start = EraStart { era, first, forced_up_to: 0, l1_block: 1 };
                node.store().put_eras(&[start]).await.unwrap();
            }
            Event::Finalize(height) => {
                node.store().set_settled(Height(height), Height(height)).await.unwrap();
            }
            Event::ReadOwner => {
                let owner = serde_json::to_vec(&key(OWNER).address()).unwrap();
                node.store().put_meta("contract_owner", &owner).await.unwrap();
            }
            Event::Restart => _ = node.start(node.obeyed.clone(), false, false).await,
            Event::StartWithFallback { file, trusted, crashes, verdict } => {
                let file = node.signed(file).await;
                assert_eq!(node.start(Some(file), trusted, crashes).await, verdict, "{place}");
            }
        }
        assert_eq!(node.state().await, state, "{place}");
    }
    node.stop().await;
}
