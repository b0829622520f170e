//! A node: its disk, and the start-up sequence and supervision of its processes.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use ande_consensus_api::{
    Application as _, ConsensusSigner as _, HighWater, OrderingEngine as _, PeerAddress, SeenVotes,
    View,
};
use ande_consensus_bft::{BftConfig, BftEngine, note_logged_votes};
use ande_primitives::NodeKey;
use ande_signing::{
    remote_signer::{CLAIM_INTERVAL, Position},
    slashing_protection::{GatedSigner, StoredRecord, start_up, watch_key},
};
use libp2p::{PeerId, identity::Keypair};
use malachitebft_network::PeerIdExt as _;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::Instrument as _;

use crate::{
    Invariant, Scenario,
    chain::Chain,
    fault::Kind,
    host::SimulatedHost,
    l1::POLL_MS,
    parameters::{self, LAUNCH_BLOCK_TIME_MS, Parameters, follow_fork_contract},
    platform::Simulated,
    poster::Poster,
    process::{Crash, Process},
    signer::Signer,
    store::Store,
    wal,
    world::{CHAIN_ID, World, now, sleep},
};

pub(crate) struct Node {
    pub(crate) index: usize,
    /// The index of the validator key.
    pub(crate) key: usize,
    pub(crate) peer: PeerId,
    engine_peer: malachitebft_sync::PeerId,
    identity: NodeKey,
    pub(crate) store: Mutex<Store>,
    /// Notified when the store changes.
    pub(crate) changes: watch::Sender<()>,
    pub(crate) wal: Mutex<wal::File>,
    /// The slashing protection file.
    pub(crate) records: Mutex<Vec<StoredRecord>>,
    pub(crate) crash: Mutex<Option<Crash>>,
    running: Mutex<Option<(Arc<Process>, Arc<Poster>)>>,
    down_until: AtomicU64,
    /// The highest vote that any process of the node has got a signature for.
    highest_vote: Mutex<Option<HighWater>>,
    /// The time of the last such signature.
    voted_at: AtomicU64,
}

/// A copy of a node's disk.
pub(crate) struct Backup(Store, wal::File, Vec<StoredRecord>, Option<HighWater>);

impl Node {
    pub(crate) fn new(index: usize, scenario: &Scenario) -> Self {
        let parameters = Parameters::unread(scenario.notice.is_some());
        let seed = [index as u8 + 1; 32];
        let peer = Keypair::ed25519_from_bytes(seed).expect("any seed is a key").public().into();
        Self {
            index,
            key: scenario.keys[index],
            peer,
            engine_peer: malachitebft_sync::PeerId::from_libp2p(&peer),
            identity: NodeKey::from_seed(&seed),
            store: Mutex::new(Store { parameters, ..Store::default() }),
            changes: watch::Sender::new(()),
            wal: Mutex::default(),
            records: Mutex::default(),
            crash: Mutex::default(),
            running: Mutex::default(),
            down_until: AtomicU64::new(0),
            highest_vote: Mutex::default(),
            voted_at: AtomicU64::new(0),
        }
    }

    pub(crate) const fn engine_peer(&self) -> malachitebft_sync::PeerId {
        self.engine_peer
    }

    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Store) -> T) -> T {
        let result = change(&mut self.store.lock());
        self.changes.send_replace(());
        result
    }

    fn running(&self) -> Option<(Arc<Process>, Arc<Poster>)> {
        self.running.lock().clone().filter(|(process, _)| !process.has_ended())
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running().is_some()
    }

    pub(crate) fn process(&self) -> Option<Arc<Process>> {
        self.running().map(|(process, _)| process)
    }

    pub(crate) fn poster(&self) -> Option<Arc<Poster>> {
        self.running().map(|(_, poster)| poster)
    }

    pub(crate) fn stay_down(&self, until: u64) {
        self.down_until.fetch_max(until, Ordering::Relaxed);
    }

    pub(crate) fn note_vote(&self, vote: HighWater) {
        let mut highest = self.highest_vote.lock();
        *highest = highest.max(Some(vote));
        self.voted_at.store(now(), Ordering::Relaxed);
    }

    pub(crate) fn highest_vote(&self) -> Option<HighWater> {
        *self.highest_vote.lock()
    }

    pub(crate) fn voted_at(&self) -> u64 {
        self.voted_at.load(Ordering::Relaxed)
    }

    /// Whether the node runs and may use its key.
    pub(crate) fn is_active(&self) -> bool {
        self.poster().is_some_and(|poster| poster.signer.is_active())
    }

    /// The votes that the running process has seen.
    pub(crate) fn seen(&self) -> Option<SeenVotes> {
        self.poster().map(|poster| poster.signer.seen().clone())
    }

    pub(crate) fn back_up(&self) -> Backup {
        let (store, wal) = (self.store.lock().clone(), self.wal.lock().clone());
        Backup(store, wal, self.records.lock().clone(), self.highest_vote())
    }

    pub(crate) fn restore(&self, Backup(store, wal, records, highest_vote): Backup) {
        (*self.store.lock(), *self.wal.lock()) = (store, wal);
        (*self.records.lock(), *self.highest_vote.lock()) = (records, highest_vote);
    }

    /// Starts a new process whenever the last one has ended, as systemd does.
    pub(crate) async fn supervise(&'static self, world: &'static World) {
        loop {
            let pause = world.random().within(1..300);
            sleep(pause).await;
            if now() < self.down_until.load(Ordering::Relaxed) {
                continue;
            }
            let process = Process::new(world, self);
            let span = tracing::error_span!("node", n = self.index);
            tokio::spawn(main(process.clone()).instrument(span));
            process.ended.cancelled().await;
        }
    }
}

/// Runs a process, and checks that it had a reason to fail.
async fn main(process: Arc<Process>) {
    let (world, node) = (process.world, process.node);
    process.log(format_args!("starts in era {}", process.era));
    match run(&process).await {
        _ if process.has_ended() => return,
        Ok(()) => process.log(format_args!("stops")),
        Err(error) => {
            process.log(format_args!("exits: {error}"));
            node.stay_down(now() + 1_000);
            if process.has_disk_error() {
                world.count("exit because of a full disk");
            } else if world.is_honest(node.key) && !process.stop.is_cancelled() {
                world.fail(Invariant::NoFailure, format!("{process:?} exits: {error}"));
            }
        }
    }
    process.exit();
}

/// Starts the services of a node, then the product's [`start_up`], then the engine.
async fn run(process: &Arc<Process>) -> eyre::Result<()> {
    let (world, node) = (process.world, process.node);
    drop_reorged_blocks(process);
    let signer = Signer::open(process);
    let gate = Arc::new(GatedSigner::new(signer.clone()));
    // Twins are Byzantine, and do not stop when they see each other's votes.
    let seen = if world.is_honest(node.key) { gate.seen().clone() } else { SeenVotes::default() };
    note_stored_votes(process, &seen);
    let (chain, poster) = (Chain::new(process, &signer), Poster::new(process, &gate));
    *node.running.lock() = Some((process.clone(), poster.clone()));
    spawn_service(process, read_l1(process.clone()));
    spawn_service(process, async move { poster.run().await });
    if let Some(notice) = world.scenario.notice {
        spawn_service(process, follow_fork_contract(process.clone(), notice));
    }

    let view = watch::Sender::new(View::default());
    if signer.is_remote() {
        let is_alone = || sources(process).next().is_none();
        let has_lease = || signer.claim(position(node, is_alone())) == Some(true);
        let following = process.stop.run_until_cancelled(follow(process, &chain, has_lease));
        let Some(()) = following.await.transpose()? else { return Ok(()) };
        let (signer, view) = (signer.clone(), view.subscribe());
        let is_stuck = move || {
            let view = view.borrow();
            if view.needs_previous_node {
                world.count("standby needs the previous node");
            }
            view.is_validator && view.peers.is_empty() || view.needs_previous_node
        };
        spawn_service(process, async move {
            signer.hold_lease(|| position(node, is_stuck())).await;
        });
    }
    let host = Arc::new(SimulatedHost { process: process.clone(), waits: Default::default() });
    let following = async {
        host.waits.cancelled().await;
        follow(process, &chain, || false).await
    };
    tokio::select! {
        biased;
        () = process.stop.cancelled() => return Ok(()),
        checked = start_up(&host, &gate) => checked?,
        followed = following => followed?,
    }
    let watched = gate.clone();
    spawn_service(process, async move {
        watch_key(&*host, &watched).await;
        world.count("vote of another process noticed");
    });

    let peers = world.nodes.iter().filter(|other| other.index != node.index).map(|other| {
        let (node_id, signer) = (other.identity.id(), world.keys[other.key].address);
        PeerAddress { node_id, signer, address: String::new() }
    });
    // No file can exist below this path, and nothing listens on the address.
    let (directory, listen) = ("/dev/null".into(), SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
    let name = format!("{process:?}");
    let block_time = Duration::from_millis(LAUNCH_BLOCK_TIME_MS);
    let config = BftConfig {
        timing: parameters::timing(world, node),
        ..BftConfig::new(directory, listen, node.identity.clone(), name, CHAIN_ID, block_time)
    };
    let engine = BftEngine::new(config, gate, watch::channel(peers.collect()).1)?;
    let engine = engine.with_seen_votes(seen);
    let engine = engine.with_view(view).with_platform(Arc::new(Simulated(process.clone())));
    Ok(Box::new(engine).run(chain, process.stop.clone()).await?)
}

/// Runs a service for as long as the process. The process restarts if the service ends first.
fn spawn_service(process: &Arc<Process>, service: impl Future<Output = ()> + Send + 'static) {
    let (ended, stop) = (process.ended.clone(), process.stop.clone());
    tokio::spawn(async move {
        tokio::select! {
            biased;
            () = ended.cancelled() => {}
            () = service => stop.cancel(),
        }
    });
}

/// Stores the final validator sets and eras, until a new era has begun.
async fn read_l1(process: Arc<Process>) {
    let node = process.node;
    while node.store.lock().l1_era() == process.era {
        let finalized = process.world.l1.lock().finalized.clone();
        let known = node.store.lock().l1.as_ref().map_or(0, |l1| l1.sets.len());
        if finalized.sets.len() > known && !process.has_fault(|it| matches!(it, Kind::L1Outage)) {
            let stored = process.transact(|| node.change(|store| store.l1 = Some(finalized))).await;
            if stored.is_ok() {
                continue;
            }
        }
        sleep(POLL_MS).await;
    }
}

/// Drops the blocks that a new era has reorged out, together with the WAL.
fn drop_reorged_blocks(process: &Process) {
    let (world, node) = (process.world, process.node);
    let dropped = node.change(|store| {
        store.gossiped.clear();
        store.drop_reorged()
    });
    if let Some(first) = dropped.first() {
        process.log(format_args!("drops its blocks from {}", first.block.height()));
        world.count("blocks reorged out by a new era");
        dropped.iter().for_each(|commit| world.on_drop(node.index, &commit.block));
        node.wal.lock().truncate(0);
    }
}

/// Records the votes on the node's disk, so that the node can report them to their signers.
fn note_stored_votes(Process { world, node, .. }: &Process, seen: &SeenVotes) {
    let (wal, store) = (node.wal.lock(), node.store.lock());
    store.commits.last().inspect(|last| seen.note_certificate(&last.certificate));
    if let Some(set) = store.set_at(store.next()) {
        note_logged_votes(&wal.cached, world.domain.clone(), (store.next(), set), seen);
    }
}

/// Stands in for the follower engine: copies blocks from other nodes until `is_done`, which is
/// called whenever no node has a further block.
async fn follow(process: &Process, chain: &Chain, is_done: impl Fn() -> bool) -> eyre::Result<()> {
    let node = process.node;
    loop {
        let next = {
            let store = node.store.lock();
            let (height, parent) = (store.next(), store.parent().hash);
            let era = store.set_at(height).map(|set| set.era);
            let mut offers =
                sources(process).filter_map(|it| it.store.lock().commit_at(height).cloned());
            offers.find(|it| {
                (it.block.header.parent_hash, Some(it.block.header.era)) == (parent, era)
            })
        };
        if let Some(commit) = next.filter(|it| parameters::admit(process, &it.block).is_ok()) {
            chain.commit(commit).await?;
        } else if is_done() {
            return Ok(());
        } else {
            tokio::time::sleep(CLAIM_INTERVAL).await;
        }
    }
}

/// The other nodes that a process can reach.
fn sources(process: &Process) -> impl Iterator<Item = &'static Node> {
    let index = process.node.index;
    process.world.reachable(index).filter(move |other| other.index != index)
}

fn position(node: &Node, is_stuck: bool) -> Position {
    let store = node.store.lock();
    Position { era: store.era_of(store.next()), next: store.next(), is_stuck }
}
