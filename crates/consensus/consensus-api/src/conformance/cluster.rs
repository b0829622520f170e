//! A cluster of engines over loopback.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::{
    Committee, Domain, Epoch, EpochSet, Era, Height, Member as CommitteeMember, NodeId, NodeKey,
    ScheduleRules, ValidatorKey,
};
use tokio::{sync::watch, task::JoinHandle, time::Instant};
use tokio_util::sync::CancellationToken;

use super::{MemoryChain, MemorySigner, Options};
use crate::{ConsensusSigner, EngineError, OrderingEngine, PeerAddress, View};

/// How long a scenario waits for anything.
const STEP_TIMEOUT: Duration = Duration::from_secs(90);
/// How often a condition is tried.
const POLL: Duration = Duration::from_millis(20);

/// What an engine of the cluster is made from.
#[derive(Clone)]
pub struct Member {
    /// Position in the cluster.
    pub index: usize,
    /// Signer of its validator key. Outlives the engine.
    pub signer: Arc<dyn ConsensusSigner>,
    /// Its network identity.
    pub node_key: NodeKey,
    /// Where its engine listens.
    pub listen: SocketAddr,
    /// Its directory. Outlives the engine.
    pub dir: PathBuf,
    /// All members, itself included. Changes while the engine runs.
    pub peers: watch::Receiver<Vec<PeerAddress>>,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Target time between blocks.
    pub block_time: Duration,
    /// How long the first round waits for its proposer.
    pub propose_timeout: Duration,
}

impl core::fmt::Debug for Member {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Member").field("index", &self.index).finish_non_exhaustive()
    }
}

/// Makes the engines of a cluster.
pub trait EngineFactory: Send + Sync + 'static {
    /// An engine for a member; again for the same member after its engine has stopped.
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine>;
}

struct Run {
    view: watch::Receiver<View>,
    shutdown: CancellationToken,
    task: JoinHandle<Result<(), EngineError>>,
}

struct Node {
    member: Member,
    peers: watch::Sender<Vec<PeerAddress>>,
    signer: Arc<MemorySigner>,
    chain: Arc<MemoryChain>,
    run: Option<Run>,
}

/// A running cluster.
pub struct Cluster {
    factory: Arc<dyn EngineFactory>,
    options: Options,
    domain: Domain,
    nodes: Vec<Node>,
    // Dropped last.
    _dir: tempfile::TempDir,
}

impl core::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Cluster").field("options", &self.options).finish_non_exhaustive()
    }
}

/// An address that stays free while its node is stopped.
fn free_address() -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, ande_test_ports::reserve().unwrap()))
}

impl Cluster {
    /// A cluster whose engines are not started yet.
    #[must_use]
    pub fn new(factory: Arc<dyn EngineFactory>, options: Options) -> Self {
        let l2_chain_id = 6174;
        let domain = Domain::new(31337, Address::repeat_byte(0xc0), l2_chain_id);
        let dir = tempfile::tempdir().unwrap();
        let listeners: Vec<SocketAddr> = (0..options.nodes).map(|_| free_address()).collect();
        let key_of = |index: usize| {
            let is_twin = index + options.twins >= options.nodes;
            validator_key(if is_twin { index - options.twins } else { index })
        };
        let peers: Vec<PeerAddress> = listeners
            .iter()
            .enumerate()
            .map(|(index, address)| PeerAddress {
                node_id: node_key(index).id(),
                signer: key_of(index).address(),
                address: address.to_string(),
            })
            .collect();
        let nodes = (0..options.nodes)
            .map(|index| {
                let all = watch::Sender::new(peers.clone());
                let signer = Arc::new(MemorySigner::new(key_of(index), domain.clone()));
                let member = Member {
                    index,
                    signer: signer.clone(),
                    node_key: node_key(index),
                    listen: listeners[index],
                    dir: dir.path().join(format!("node-{index}")),
                    peers: all.subscribe(),
                    l2_chain_id,
                    block_time: options.block_time,
                    propose_timeout: options.propose_timeout,
                };
                let chain = Arc::new(MemoryChain::new(l2_chain_id, options.busy));
                Node { member, peers: all, signer, chain, run: None }
            })
            .collect();
        let cluster = Self { factory, options, domain, nodes, _dir: dir };
        for index in 0..cluster.nodes.len() {
            cluster.publish_sets(index, 0..cluster.options.known_epochs);
        }
        cluster
    }

    /// A cluster whose engines all run.
    #[must_use]
    pub fn started(factory: Arc<dyn EngineFactory>, options: Options) -> Self {
        let mut cluster = Self::new(factory, options);
        for index in 0..cluster.nodes.len() {
            cluster.start(index);
        }
        cluster
    }

    /// Stores the sets of some epochs at one node.
    pub fn publish_sets(&self, index: usize, epochs: core::ops::Range<u64>) {
        for epoch in epochs {
            self.nodes[index].chain.put_set(self.set(Epoch(epoch)));
        }
    }

    fn set(&self, epoch: Epoch) -> EpochSet {
        let committees = &self.options.committees;
        let position = usize::try_from(epoch.0).unwrap().min(committees.len() - 1);
        let members = committees[position]
            .iter()
            .map(|index| CommitteeMember {
                signer: validator_key(*index).address(),
                weight: 10,
                id: u32::try_from(*index).unwrap() + 1,
            })
            .collect();
        let rules = ScheduleRules::new(
            self.options.schedule,
            self.options.rotation_interval,
            self.options.windows_per_epoch,
            10,
        );
        EpochSet {
            era: Era(0),
            epoch,
            set_id: u32::try_from(position).unwrap() + 1,
            seed: B256::repeat_byte(7),
            rules: rules.unwrap(),
            quorum: self.options.quorum,
            committee: Committee::new(members).unwrap(),
            l1_block: 1,
        }
    }

    /// Starts the engine of a node.
    pub fn start(&mut self, index: usize) {
        let engine = self.factory.engine(&self.nodes[index].member);
        let node = &mut self.nodes[index];
        assert!(node.run.is_none(), "node {index} runs already");
        let (view, shutdown) = (engine.view(), CancellationToken::new());
        let task = tokio::spawn(engine.run(node.chain.clone(), shutdown.clone()));
        node.run = Some(Run { view, shutdown, task });
    }

    /// Asks the engine of a node to stop and returns what it says.
    pub async fn stop(&mut self, index: usize) -> Result<(), EngineError> {
        let run = self.nodes[index].run.take().expect("the node runs");
        run.shutdown.cancel();
        tokio::time::timeout(STEP_TIMEOUT, run.task).await.expect("the engine stops").unwrap()
    }

    /// Waits until an engine stops by itself; returns its node, and why.
    pub async fn next_halt(&mut self) -> (usize, EngineError) {
        self.wait_until("an engine to halt", |cluster| cluster.halted().is_some()).await;
        let index = self.halted().unwrap();
        (index, self.stop(index).await.expect_err("nobody asked it to stop"))
    }

    fn halted(&self) -> Option<usize> {
        self.nodes
            .iter()
            .position(|node| node.run.as_ref().is_some_and(|run| run.task.is_finished()))
    }

    /// Stops all engines that run; all must stop cleanly.
    pub async fn stop_all(&mut self) {
        for index in 0..self.nodes.len() {
            if self.nodes[index].run.is_some() {
                self.stop(index).await.expect("a clean stop");
            }
        }
    }

    /// The chain of a node.
    #[must_use]
    pub fn chain(&self, index: usize) -> &Arc<MemoryChain> {
        &self.nodes[index].chain
    }

    /// The signer of a node.
    #[must_use]
    pub fn signer(&self, index: usize) -> &Arc<MemorySigner> {
        &self.nodes[index].signer
    }

    /// The domain of all signatures.
    #[must_use]
    pub const fn domain(&self) -> &Domain {
        &self.domain
    }

    /// The view of a node that runs.
    #[must_use]
    pub fn view(&self, index: usize) -> View {
        self.nodes[index].run.as_ref().expect("the node runs").view.borrow().clone()
    }

    /// Identity of a node.
    #[must_use]
    pub fn node_id(&self, index: usize) -> NodeId {
        self.nodes[index].member.node_key.id()
    }

    /// The settings and keys from which a node's engine is built.
    #[must_use]
    pub fn member(&self, index: usize) -> &Member {
        &self.nodes[index].member
    }

    /// Position of a signer.
    #[must_use]
    pub fn index_of(&self, signer: Address) -> usize {
        (0..self.nodes.len())
            .find(|index| self.nodes[*index].member.signer.address() == signer)
            .expect("a signer of the cluster")
    }

    /// Replaces the peer list of a node by some members.
    pub fn set_peers(&self, index: usize, members: &[usize]) {
        let peers = members
            .iter()
            .map(|index| {
                let member = &self.nodes[*index].member;
                PeerAddress {
                    node_id: member.node_key.id(),
                    signer: member.signer.address(),
                    address: member.listen.to_string(),
                }
            })
            .collect();
        self.nodes[index].peers.send_replace(peers);
    }

    /// Puts a transaction into the pools of some nodes.
    pub fn submit(&self, indices: &[usize], transaction: &str) {
        for index in indices {
            self.chain(*index).submit(Bytes::copy_from_slice(transaction.as_bytes()));
        }
    }

    /// Waits for a condition; no engine may halt meanwhile.
    pub async fn wait_for(&self, what: &str, condition: impl Fn(&Self) -> bool) {
        let checked = |cluster: &Self| {
            let is_met = condition(cluster);
            if !is_met && let Some(index) = cluster.halted() {
                let phase = cluster.view(index).phase;
                panic!("node {index} ended while waiting for {what}: {phase:?}");
            }
            is_met
        };
        self.wait_until(what, checked).await;
    }

    async fn wait_until(&self, what: &str, condition: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + STEP_TIMEOUT;
        while !condition(self) {
            if Instant::now() > deadline {
                for (index, node) in self.nodes.iter().enumerate() {
                    let view = node.run.as_ref().map(|run| run.view.borrow().clone());
                    println!("node {index}: tip {} view {view:?}", node.chain.tip());
                }
                panic!("waited in vain for {what}");
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Waits until some nodes have committed a height.
    pub async fn wait_height(&self, indices: &[usize], height: u64) {
        let what = format!("height {height} at {indices:?}");
        self.wait_for(&what, |cluster| {
            indices.iter().all(|index| cluster.chain(*index).tip() >= Height(height))
        })
        .await;
    }

    /// Checks the consensus API rules on what all nodes have committed, and that nobody was
    /// accused.
    pub fn check(&self) {
        self.check_chains();
        for (index, node) in self.nodes.iter().enumerate() {
            assert!(node.chain.evidence().is_empty(), "node {index}: nobody contradicts itself");
        }
    }

    /// Checks the consensus API rules on what all nodes have committed.
    pub fn check_chains(&self) {
        let longest = self.nodes.iter().map(|node| node.chain.all()).max_by_key(Vec::len).unwrap();
        for (index, node) in self.nodes.iter().enumerate() {
            let commits = node.chain.all();
            let mut decided = node.chain.decided();
            decided.dedup();
            let stored: Vec<_> =
                commits.iter().map(|c| (c.block.height(), c.block.hash())).collect();
            assert_eq!(decided, stored, "node {index}: in order, one block for each height");
            let mut parent = (Height(0), MemoryChain::genesis(), ande_primitives::Skip(0));
            for (commit, agreed) in commits.iter().zip(&longest) {
                let header = &commit.block.header;
                assert_eq!(commit.block, agreed.block, "node {index}: agreement");
                assert_eq!((header.height, header.parent_hash), (parent.0.next(), parent.1));
                let set = self.set(header.epoch);
                assert!(set.contains(header.height), "node {index}: epoch");
                let certificate = &commit.certificate;
                certificate.verify(&self.domain, &set).expect("a valid certificate");
                assert_eq!(certificate.block_hash, header.hash());
                let base = set.rules.skip_base(parent.0, parent.2, header.height);
                assert!(header.skip >= base, "node {index}: skip only grows in a window");
                assert!(header.skip.0 - base.0 <= certificate.round.0, "built before decided");
                assert_eq!(
                    header.proposer,
                    set.proposer_address(header.height, header.skip),
                    "node {index}: proposer of {}",
                    header.height
                );
                parent = (header.height, header.hash(), header.skip);
            }
        }
    }

    /// The node whose turn round 0 of a height is, if the window's first choice still counts.
    #[must_use]
    pub fn scheduled(&self, height: u64) -> usize {
        let height = Height(height);
        let epoch = self.set(Epoch(0)).rules.epoch_of(height);
        self.index_of(self.set(epoch).proposer_address(height, ande_primitives::Skip(0)))
    }
}

fn seed(kind: u8, index: usize) -> [u8; 32] {
    let mut seed = [kind; 32];
    seed[31] = u8::try_from(index).unwrap() + 1;
    seed
}

fn validator_key(index: usize) -> ValidatorKey {
    ValidatorKey::from_bytes(&seed(0x42, index)).unwrap()
}

fn node_key(index: usize) -> NodeKey {
    NodeKey::from_seed(&seed(0x17, index))
}
