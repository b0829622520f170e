//! Runs a scenario: injects its faults, submits transactions, and waits for the recovery.

use std::collections::BTreeMap;

use alloy_primitives::Bytes;
use ande_consensus_api::SlashingProtection as _;
use ande_primitives::Height;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{
    Fault, Invariant, Scenario, Violation,
    backup::restore_later,
    fault::{Kind, Moment},
    l1::{self, Call},
    node::Node,
    process::Crash,
    world::{World, now, set_elapsed, sleep},
};

/// The time after the last fault within which the chain must have recovered, in milliseconds. It
/// covers a ban of 30 s, timeouts that have grown during the faults, and L1's finality.
const RECOVERY_BOUND_MS: u64 = 120_000;
/// The interval at which nodes dial each other and gossip their transactions.
const TICK_MS: u64 = 250;

/// The result of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// The first broken invariant.
    pub violation: Option<Violation>,
    /// The BLAKE3 hash of the trace.
    pub trace: String,
    /// The length of the run in milliseconds of virtual time.
    pub simulated_ms: u64,
    /// The number of blocks in final batches.
    pub final_blocks: u64,
    /// The number of occurrences of each fault and each rare branch.
    pub counters: BTreeMap<String, u64>,
}

/// Runs a scenario. A process can run only one: the run takes over the panic hook, and its memory
/// is never freed.
pub fn simulate(scenario: Scenario, prints_trace: bool) -> Outcome {
    let world = World::new(scenario, prints_trace);
    std::panic::set_hook(Box::new(|panic| world.fail(Invariant::NoFailure, panic.to_string())));
    let start = Box::leak(Box::new(std::sync::OnceLock::new()));
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        // Tokio advances its clock only while it is parked.
        .on_thread_unpark({
            let start = &*start;
            move || set_elapsed(start.get().map(Instant::elapsed).unwrap_or_default())
        })
        .build()
        .expect("a runtime without I/O needs no resources");
    runtime.block_on(async {
        start.get_or_init(Instant::now);
        world.failed.run_until_cancelled(run(world)).await;
    });
    std::mem::forget(runtime);
    let trace = world.trace.lock();
    Outcome {
        violation: trace.violation.clone(),
        trace: trace.hash.finalize().to_string(),
        simulated_ms: now(),
        final_blocks: world.history.lock().finalized.len() as u64,
        counters: trace.counters.iter().map(|(name, count)| ((*name).into(), *count)).collect(),
    }
}

async fn run(world: &'static World) {
    let (scenario, acknowledged) = (&world.scenario, &*Box::leak(Box::default()));
    scenario.twin.inspect(|_| world.count("fault: twins"));
    tokio::spawn(world.network.run(world));
    for node in &world.nodes {
        tokio::spawn(node.supervise(world));
    }
    for fault in &scenario.faults {
        tokio::spawn(inject(world, fault));
    }
    tokio::spawn(submit_transactions(world, acknowledged));
    tokio::spawn(async {
        loop {
            sleep(l1::BLOCK_MS).await;
            world.l1.lock().mine(world);
        }
    });
    loop {
        sleep(TICK_MS).await;
        world.network.update_connections(world);
        gossip_transactions(world);
        if now() > scenario.calm() {
            match check_recovered(world, &acknowledged.lock()) {
                Ok(()) => return,
                Err(missing) if now() > scenario.calm() + RECOVERY_BOUND_MS => {
                    let tips = world.nodes.iter().map(|node| node.store.lock().commits.len());
                    let detail = format!("{missing}; the nodes are at {:?}", Vec::from_iter(tips));
                    return world.fail(Invariant::Liveness, detail);
                }
                Err(_) => {}
            }
        }
    }
}

/// Starts a fault. Most kinds need no action, because the parts that they affect look them up.
async fn inject(world: &'static World, fault: &Fault) {
    sleep(fault.at).await;
    world.log(format_args!("FAULT #{} {fault}", fault.id));
    world.count(fault.counter());
    let until = fault.end();
    match &fault.kind {
        Kind::L1Reorg(depth) => world.l1.lock().reorg(world, *depth),
        Kind::SetChange(stakes) => world.l1.lock().mempool.push(Call::SetStakes(stakes.clone())),
        Kind::NewEra => world.l1.lock().mempool.push(Call::BeginEra),
        Kind::BlockTime(ms) => world.l1.lock().mempool.push(Call::LockIn(*ms)),
        Kind::Restore => restore_later(world, fault).await,
        _ => {}
    }
    for node in fault.nodes.iter().map(|index| &world.nodes[index]) {
        match fault.kind {
            Kind::Crash { moment: moment @ Moment::Now, is_power_loss } => {
                node.process().inspect(|it| it.crash(Crash { moment, is_power_loss, until }));
            }
            Kind::Crash { moment, is_power_loss } => {
                *node.crash.lock() = Some(Crash { moment, is_power_loss, until });
            }
            Kind::Restart | Kind::Silence => {
                node.stay_down(if matches!(fault.kind, Kind::Silence) { u64::MAX } else { until });
                node.process().inspect(|process| process.stop.cancel());
            }
            Kind::SignerRestart => restart_signer(world, node.key).await,
            Kind::Flood => drop(tokio::spawn(world.network.flood(world, node.index, until))),
            _ => {}
        }
    }
}

/// Restarts a key's remote signer, and checks that its disk has what the signer knew.
async fn restart_signer(world: &World, key: usize) {
    let signer = &world.signers[&key];
    let history = async || signer.guard().history().await.ok();
    let before = history().await;
    signer.restart();
    if history().await != before {
        world.fail(Invariant::Durability, format!("the signer of key {key} forgot {before:?}"));
    }
}

/// Sends transactions to honest nodes until the faults end. A node acknowledges a transaction once
/// its journal has it.
async fn submit_transactions(world: &World, acknowledged: &Mutex<Vec<Bytes>>) {
    while now() < world.scenario.calm() {
        let pause = world.random().within(1..1_500);
        sleep(pause).await;
        let node = &world.nodes[world.random().index(world.nodes.len())];
        // A restored node loses its journal.
        let keeps_journal = !world.scenario.affects(node.index, |it| matches!(it, Kind::Restore));
        let process = node.process().filter(|_| world.is_honest(node.key) && keeps_journal);
        let Some(process) = process else { continue };
        let transaction = Bytes::from(format!("transaction of {} ms", now()).into_bytes());
        let journal = || node.change(|store| store.journal.insert(transaction.clone()));
        if process.transact(journal).await.is_ok() {
            acknowledged.lock().push(transaction);
        }
    }
}

/// Copies journaled transactions to some peers. Most of the time one node has work before the rest.
fn gossip_transactions(world: &World) {
    for from in world.nodes.iter().filter(|node| node.is_running()) {
        let journal = from.store.lock().journal.clone();
        if journal.is_empty() || world.random().percent(50) {
            continue;
        }
        for to in world.reachable(from.index) {
            to.change(|store| store.gossiped.extend(journal.difference(&store.included).cloned()));
        }
    }
}

/// Checks that the run is complete. The error says what is still missing.
fn check_recovered(world: &World, acknowledged: &[Bytes]) -> Result<(), String> {
    let history = world.history.lock();
    let is_recent = history.last_finalized_at > world.scenario.calm();
    let Some((_, last)) = history.finalized.last().filter(|_| is_recent) else {
        return Err("no block from after the faults is final".into());
    };
    if world.l1.lock().has_pending_era() {
        return Err("a new era is not final".into());
    }
    if let Some(lost) = acknowledged.iter().find(|tx| !history.final_transactions.contains(*tx)) {
        return Err(format!("the {} is not final", String::from_utf8_lossy(lost)));
    }
    // A flooder may still be banned.
    let has_flooded =
        |node: &Node| world.scenario.affects(node.index, |kind| matches!(kind, Kind::Flood));
    let height = Height(history.finalized.len() as u64);
    for node in world.nodes.iter().filter(|node| world.is_honest(node.key) && !has_flooded(node)) {
        if node.store.lock().commit_at(height).is_none_or(|commit| commit.block.hash() != *last) {
            return Err(format!("n{} lacks the final block {height}", node.index));
        }
    }
    Ok(())
}
