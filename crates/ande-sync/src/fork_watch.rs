//! Compares this node's fork schedule with those of the validators, and reports the result in
//! warnings and metrics.

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use ande_clock::now_ms;
use ande_execution::EvmReader;
use ande_forks::{Announcement, ForkOutlook, Voter};
use ande_l1::L1View;
use ande_primitives::{EpochSet, Member};
use ande_rpc::PeerBook;
use ande_store::Store;
use ande_sync::Forks;
use ande_telemetry::{Metrics, ValidatorLabels};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{Node, chain::ChainServices};

const INTERVAL: Duration = Duration::from_millis(500);
/// Time after which the same warning is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(3_600);

/// Keeps the [`ForkOutlook`] of a node current.
pub(super) struct ForkWatch {
    name: String,
    signer: Option<Address>,
    store: Store,
    evm: Option<EvmReader>,
    forks: watch::Receiver<Forks>,
    l1: watch::Receiver<L1View>,
    book: PeerBook,
    outlook: watch::Sender<ForkOutlook>,
    metrics: Metrics,
}

/// The outlook of a node whose newest block has the timestamp `head`.
pub(super) fn outlook(
    forks: &Forks,
    head: u64,
    set: Option<&EpochSet>,
    voters: &[Voter],
) -> ForkOutlook {
    let announced = forks.read.announced.as_ref();
    let announced =
        announced.map(|it| Announcement { fork: it.name.clone(), earliest: it.earliest });
    ForkOutlook::new(forks.schedule(), announced, head, voters, |weight| {
        set.is_some_and(|set| set.quorum.is_reached(weight, set.committee.total_weight()))
    })
}

impl ForkWatch {
    pub(super) fn of(node: &Node, chain: &ChainServices) -> Self {
        Self {
            name: node.config.name.clone(),
            signer: node.keys.signer(),
            store: node.store.clone(),
            evm: chain.execution.reader(),
            forks: chain.forks.subscribe(),
            l1: node.l1.clone(),
            book: node.directory.book(),
            outlook: chain.outlook.clone(),
            metrics: node.metrics.clone(),
        }
    }

    /// Runs until `shutdown`.
    pub(super) async fn run(self, shutdown: CancellationToken) {
        let (mut shown, mut said, mut said_at) = (Vec::new(), None, Instant::now());
        let mut set = None;
        loop {
            // Keep the last known validator set: without one, the outlook could not stop the node
            // at a fork.
            set = self.store.set_at(self.store.latest().next()).await.ok().flatten().or(set);
            let forks = self.forks.borrow().clone();
            let voters = set.as_ref().map(|set| self.voters(set, &forks)).unwrap_or_default();
            let head = self.evm.as_ref().map_or(0, |evm| evm.head().timestamp);
            let outlook = outlook(&forks, head, set.as_deref(), &voters);
            shown = self.measure(&outlook, voters, &shown);
            let warning = outlook.warning(now_ms() / 1_000);
            if warning != said || said_at.elapsed() >= REMINDER_INTERVAL {
                warning.iter().for_each(|warning| warn!("{warning}"));
                (said, said_at) = (warning, Instant::now());
            }
            self.outlook.send_replace(outlook);
            if shutdown.run_until_cancelled(tokio::time::sleep(INTERVAL)).await.is_none() {
                return;
            }
        }
    }

    fn voters(&self, set: &EpochSet, forks: &Forks) -> Vec<Voter> {
        let (l1, book) = (self.l1.borrow(), self.book.borrow());
        let signalled = forks.read.announced.as_ref().map_or(&[][..], |it| &it.signalled);
        let voter = |member: &Member| {
            let hello = l1.endpoint_of(member).and_then(|it| book.get(&it.node_id));
            let (name, schedule) = if Some(member.signer) == self.signer {
                (Some(self.name.as_str()), Some(forks.schedule().known()))
            } else {
                (hello.and_then(|it| it.plain_name()), hello.map(|it| it.forks.clone()))
            };
            Voter {
                // Names are not unique, so add the id.
                name: format!("{} (id {})", name.unwrap_or("validator"), member.id),
                weight: member.weight,
                schedule,
                has_signalled: signalled.contains(&member.signer),
            }
        };
        let mut members: Vec<&Member> = set.committee.members().iter().collect();
        members.sort_by_key(|member| member.id);
        members.into_iter().map(voter).collect()
    }

    /// Updates the gauges, and returns the validators that have one.
    fn measure(
        &self,
        outlook: &ForkOutlook,
        voters: Vec<Voter>,
        before: &[ValidatorLabels],
    ) -> Vec<ValidatorLabels> {
        self.metrics.fork_stop_time.set(outlook.stop.as_ref().map_or(0, |stop| stop.time.max(1)));
        let gauges = &self.metrics.fork_unready_time;
        let now: Vec<_> =
            voters.into_iter().map(|it| ValidatorLabels { validator: it.name }).collect();
        for labels in &now {
            // A fork that only a few validators claim must raise no alert about the others.
            let mut real = outlook.upgrades.iter().filter(|it| it.is_own || it.has_quorum);
            let missed = real.find(|upgrade| upgrade.not_ready.contains(&labels.validator));
            gauges.set(labels, missed.map_or(0, |upgrade| upgrade.time.max(1)));
        }
        before.iter().filter(|labels| !now.contains(labels)).for_each(|gone| gauges.remove(gone));
        now
    }
}
