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
    Application as _, HighWater, OrderingEngine as _, PeerAddress, SlashingProtection as _, View,
};
use ande_consensus_bft::{BftConfig, BftEngine, platform::usable_wal};
use ande_primitives::NodeKey;
use ande_signing::{CLAIM_INTERVAL, Position};
use ande_slashing_protection::{StoredRecord, WalState};
use libp2p::{PeerId, identity::Keypair};
use malachitebft_network::PeerIdExt as _;
use parking_lot::Mutex;
use tokio::sync::watch;
use tracing::Instrument as _;

use crate::{
    Invariant,
    chain::Chain,
    fault::Kind,
    platform::Simulated,
    poster::Poster,
    process::{Crash, Process},
    signer::Signer,
    store::Store,
    wal,
    world::{CHAIN_ID, World, now, sleep},
};

const BLOCK_TIME: Duration = Duration::from_secs(1);
const L1_POLL_MS: u64 = 400;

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
}

impl Node {
    pub(crate) fn new(index: usize, key: usize) -> Self {
        let seed = [index as u8 + 1; 32];
        let peer = Keypair::ed25519_from_bytes(seed).expect("any seed is a key").public().into();
        Self {
            index,
            key,
            peer,
            engine_peer: malachitebft_sync::PeerId::from_libp2p(&peer),
            identity: NodeKey::from_seed(&seed),
            store: Mutex::default(),
            changes: watch::Sender::new(()),
            wal: Mutex::default(),
            records: Mutex::default(),
            crash: Mutex::default(),
            running: Mutex::default(),
            down_until: AtomicU64::new(0),
            highest_vote: Mutex::default(),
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

/// Follows the start-up sequence of `ande-node`.
async fn run(process: &Arc<Process>) -> eyre::Result<()> {
    let (world, node) = (process.world, process.node);
    drop_reorged_blocks(process);
    let signer = Signer::open(process);
    let (chain, poster) = (Chain::new(process, &signer), Poster::new(process, &signer));
    *node.running.lock() = Some((process.clone(), poster.clone()));
    spawn_service(process, read_l1(process.clone()));
    spawn_service(process, async move { poster.run().await });

    let view = watch::Sender::new(View::default());
    if signer.is_remote() {
        let following = process.stop.run_until_cancelled(stand_by(process, &chain, &signer));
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
    reconcile_wal(process, &signer).await?;

    let peers = world.nodes.iter().filter(|other| other.index != node.index).map(|other| {
        let (node_id, signer) = (other.identity.id(), world.keys[other.key].address);
        PeerAddress { node_id, signer, address: String::new() }
    });
    // No file can exist below this path, and nothing listens on the address.
    let (directory, listen) = ("/dev/null".into(), SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
    let name = format!("{process:?}");
    let config =
        BftConfig::new(directory, listen, node.identity.clone(), name, CHAIN_ID, BLOCK_TIME);
    let engine = BftEngine::new(config, signer, watch::channel(peers.collect()).1)?;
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
        sleep(L1_POLL_MS).await;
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

/// Repairs the WAL, and removes it if it does not match the key's last vote.
async fn reconcile_wal(process: &Process, signer: &Signer) -> eyre::Result<()> {
    let (world, node) = (process.world, process.node);
    let history = signer.guard.history().await?;
    let (mut wal, mut store) = (node.wal.lock(), node.store.lock());
    let usable = usable_wal(&wal.cached, history.last_vote);
    let end = usable.map_or(0, |(_, end)| end);
    if end < wal.cached.len() {
        world.count("torn WAL repaired");
        wal.truncate(end);
    }
    let logged = usable.map(|(height, _)| height);
    let state = WalState::of(history.high_water, logged, store.next(), |at| store.era_of(at));
    if state == WalState::OfEndedEra {
        world.count("WAL of an ended era removed");
        store.drop_candidates();
    }
    if state != WalState::Usable {
        wal.truncate(0);
    }
    // No fault loses synced data. Only a standby may lack the votes of its key.
    if state == WalState::LacksVotes && !signer.is_remote() {
        world.fail(Invariant::Durability, format!("the WAL of {process:?} lacks its votes"));
    }
    if let Some(vote) = node.highest_vote.lock().filter(|vote| Some(*vote) > history.high_water) {
        let detail = format!("the slashing protection of {process:?} has forgotten its {vote}");
        world.fail(Invariant::Durability, detail);
    }
    Ok(())
}

/// Copies blocks from other nodes until the remote signer grants the lease.
async fn stand_by(process: &Process, chain: &Chain, signer: &Signer) -> eyre::Result<()> {
    let (world, node) = (process.world, process.node);
    loop {
        let sources = || world.reachable(node.index).filter(|other| other.index != node.index);
        let next = {
            let store = node.store.lock();
            let (height, parent) = (store.next(), store.parent().hash);
            let era = store.l1.as_ref().and_then(|l1| l1.set_at(height)).map(|set| set.era);
            let mut offers = sources().filter_map(|it| it.store.lock().commit_at(height).cloned());
            offers.find(|it| {
                (it.block.header.parent_hash, Some(it.block.header.era)) == (parent, era)
            })
        };
        if let Some(commit) = next {
            chain.commit(commit).await?;
        } else if signer.claim(position(node, sources().next().is_none())) == Some(true) {
            return Ok(());
        } else {
            tokio::time::sleep(CLAIM_INTERVAL).await;
        }
    }
}

fn position(node: &Node, is_stuck: bool) -> Position {
    let store = node.store.lock();
    Position { era: store.era_of(store.next()), next: store.next(), is_stuck }
}
