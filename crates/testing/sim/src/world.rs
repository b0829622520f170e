//! The state that all parts of one run share: the clock, the trace, and the active faults.

use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use ande_primitives::Domain;
use parking_lot::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

use crate::{
    Random, Scenario,
    fault::{Fault, Kind},
    invariants::{History, Invariant, Violation},
    key::Key,
    l1::L1,
    network::Network,
    node::Node,
    remote_signer::RemoteSigner,
};

pub(crate) const CHAIN_ID: u64 = 6174;
/// The Unix time in milliseconds at which every run begins.
pub(crate) const START_MS: u64 = 1_800_000_000_000;

static ELAPSED_MS: AtomicU64 = AtomicU64::new(0);

/// The virtual time since the start of the run.
pub fn elapsed() -> Duration {
    Duration::from_millis(now())
}

/// Milliseconds of virtual time since the start of the run.
pub(crate) fn now() -> u64 {
    ELAPSED_MS.load(Ordering::Relaxed)
}

pub(crate) fn set_elapsed(elapsed: Duration) {
    ELAPSED_MS.store(elapsed.as_millis() as u64, Ordering::Relaxed);
}

pub(crate) async fn sleep(milliseconds: u64) {
    tokio::time::sleep(Duration::from_millis(milliseconds)).await;
}

/// The record of a run.
#[derive(Default)]
pub(crate) struct Trace {
    pub(crate) hash: blake3::Hasher,
    pub(crate) counters: BTreeMap<&'static str, u64>,
    pub(crate) violation: Option<Violation>,
    is_printed: bool,
    line: String,
}

/// One run. It lives until its process exits, so that tasks can borrow it.
pub(crate) struct World {
    pub(crate) scenario: Scenario,
    pub(crate) domain: Domain,
    pub(crate) keys: Vec<Key>,
    pub(crate) nodes: Vec<Node>,
    /// The remote signers by the index of their key.
    pub(crate) signers: BTreeMap<usize, RemoteSigner>,
    pub(crate) network: Network,
    pub(crate) l1: Mutex<L1>,
    pub(crate) history: Mutex<History>,
    pub(crate) trace: Mutex<Trace>,
    /// Cancelled by the first violation.
    pub(crate) failed: CancellationToken,
    random: Mutex<Random>,
}

impl World {
    pub(crate) fn new(scenario: Scenario, prints_trace: bool) -> &'static Self {
        let domain = Domain::new(1, [1; 20].into(), CHAIN_ID);
        let keys = Vec::from_iter((0..scenario.stakes.len()).map(Key::new));
        let nodes = (0..scenario.keys.len()).map(|index| Node::new(index, &scenario));
        let nodes = Vec::from_iter(nodes);
        Box::leak(Box::new(Self {
            signers: scenario
                .remote
                .iter()
                .map(|key| (key, RemoteSigner::new(&keys[key], &domain)))
                .collect(),
            network: Network::new(&nodes, &keys),
            l1: Mutex::new(L1::new(&scenario, &keys)),
            history: Mutex::default(),
            trace: Mutex::new(Trace { is_printed: prints_trace, ..Trace::default() }),
            failed: CancellationToken::new(),
            random: Mutex::new(Random(!scenario.seed)),
            scenario,
            domain,
            keys,
            nodes,
        }))
    }

    pub(crate) fn random(&self) -> MutexGuard<'_, Random> {
        self.random.lock()
    }

    /// Adds a line to the trace.
    pub(crate) fn log(&self, event: fmt::Arguments<'_>) {
        let Trace { hash, is_printed, line, .. } = &mut *self.trace.lock();
        line.clear();
        writeln!(line, "{:>6} {event}", now()).expect("a string has no size limit");
        hash.update(line.as_bytes());
        if *is_printed {
            print!("{line}");
        }
    }

    /// Counts a fault or a rare branch.
    pub(crate) fn count(&self, counter: &'static str) {
        *self.trace.lock().counters.entry(counter).or_default() += 1;
    }

    /// Ends the run with a violation, unless an earlier violation has ended it.
    pub(crate) fn fail(&self, invariant: Invariant, detail: String) {
        self.log(format_args!("VIOLATION {invariant:?}: {detail}"));
        self.trace.lock().violation.get_or_insert(Violation { invariant, at: now(), detail });
        self.failed.cancel();
    }

    fn active_faults(&self) -> impl Iterator<Item = &Fault> {
        let now = now();
        self.scenario.faults.iter().filter(move |fault| (fault.at..fault.end()).contains(&now))
    }

    /// The faults that affect a node now.
    pub(crate) fn faults_of(&self, node: usize) -> impl Iterator<Item = &Kind> {
        self.active_faults().filter(move |fault| fault.nodes.has(node)).map(|fault| &fault.kind)
    }

    /// The partitions that separate two nodes now, each with whether it is silent.
    pub(crate) fn partitions(&self, a: usize, b: usize) -> impl Iterator<Item = bool> {
        self.active_faults().filter_map(move |fault| match fault.kind {
            Kind::Partition { is_silent } if fault.nodes.has(a) != fault.nodes.has(b) => {
                Some(is_silent)
            }
            _ => None,
        })
    }

    pub(crate) fn can_reach(&self, a: usize, b: usize) -> bool {
        self.partitions(a, b).next().is_none()
    }

    /// The running nodes that a node can reach, including that node.
    pub(crate) fn reachable(&self, from: usize) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(move |node| node.is_running() && self.can_reach(from, node.index))
    }

    /// A node's wall clock, in milliseconds since the Unix epoch.
    pub(crate) fn wall_clock(&self, node: usize) -> u64 {
        let skew = self.faults_of(node).find_map(|kind| match kind {
            Kind::Skew(ms) => Some(*ms),
            _ => None,
        });
        (START_MS + now()).saturating_add_signed(skew.unwrap_or(0))
    }

    pub(crate) fn is_honest(&self, key: usize) -> bool {
        self.scenario.twin != Some(key)
    }
}
