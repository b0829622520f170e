//! Keeps a running node's fork schedule current, and compares it with those of the validators.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_primitives::Address;
use ande_config::NodeConfig;
use ande_execution::EvmReader;
use ande_l1::{L1Reader, L1View};
use ande_net::peer::Hello;
use ande_preflight::lacks_for_parameters;
use ande_primitives::{
    EpochSet, Member, NodeId,
    forks::{ForkOutlook, Voter, date},
};
use ande_store::Store;
use ande_util::{
    clock::now_ms,
    telemetry::{Metrics, ValidatorLabels},
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{error::SyncError, forks::Forks};

const INTERVAL: Duration = Duration::from_millis(500);
/// Time after which the same warning is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(3_600);

/// Reads the fork contract every `pause`, and applies and publishes each newer schedule. While an
/// announcement is open or the horizon is near, it reads each new final block.
///
/// # Errors
/// The schedule cannot be stored. The function does not return otherwise.
pub async fn follow_fork_contract(
    reader: L1Reader,
    l1: watch::Receiver<L1View>,
    pause: Duration,
    store: Store,
    evm: EvmReader,
    published: watch::Sender<Forks>,
) -> Result<(), SyncError> {
    let mut forks = published.borrow().clone();
    let (mut tried, mut tried_at) = (forks.read.block, Instant::now());
    loop {
        tokio::time::sleep(pause.min(INTERVAL)).await;
        let final_block = l1.borrow().final_block;
        let soon = now_ms() / 1_000 + 2 * pause.as_secs();
        let read = &forks.read;
        let is_urgent = read.block == 0
            || read.announced.is_some()
            || read.horizon.is_some_and(|it| it <= soon);
        let is_due = tried_at.elapsed() >= pause || is_urgent && final_block > tried;
        if !is_due || final_block <= forks.read.block {
            continue;
        }
        (tried, tried_at) = (final_block, Instant::now());
        let (known, known_changes) = (forks.read.locked_in.len(), forks.read.changes.len());
        if !forks.read_again(&reader).await {
            continue;
        }
        // The schedule must be on disk before a signal is sent, and in the EVM before the
        // outlook's horizon moves.
        forks.store(&store).await?;
        forks.apply_to(&evm);
        published.send_replace(forks.clone());
        for (fork, time) in forks.read.locked_in.iter().skip(known) {
            info!(fork, time = date(*time), "a fork is locked in; execution clients need its time");
        }
        for change in forks.read.changes.iter().skip(known_changes) {
            let (values, time) = (change.describe().join(", "), date(change.time));
            info!(values, time, "a change of parameters is locked in");
        }
    }
}

/// Keeps the [`ForkOutlook`] of a node current, and reports it in warnings and metrics.
#[derive(Debug)]
pub struct ForkWatch {
    /// The node's configuration.
    pub config: NodeConfig,
    /// Address of the node's voting key, if it has one.
    pub signer: Option<Address>,
    /// The node's database.
    pub store: Store,
    /// `None` with the executor `none`.
    pub evm: Option<EvmReader>,
    /// The node's own schedule.
    pub forks: watch::Receiver<Forks>,
    /// The node's view of the validators.
    pub l1: watch::Receiver<L1View>,
    /// The last hello of each peer.
    pub book: watch::Receiver<BTreeMap<NodeId, Hello>>,
    /// Receives the result.
    pub outlook: watch::Sender<ForkOutlook>,
    /// The node's metrics.
    pub metrics: Metrics,
}

impl ForkWatch {
    /// Runs until `shutdown`.
    pub async fn run(self, shutdown: CancellationToken) {
        let (mut shown, mut logged, mut logged_at) = (Vec::new(), None, Instant::now());
        let mut set = None;
        loop {
            // Keep the last known validator set: without one, the outlook could not stop the node
            // at a fork.
            set = self.store.set_at(self.store.latest().next()).await.ok().flatten().or(set);
            let forks = self.forks.borrow().clone();
            let voters = set.as_ref().map(|set| self.voters(set, &forks)).unwrap_or_default();
            let head = self.evm.as_ref().map_or(0, |evm| evm.head().timestamp);
            let outlook = forks.outlook(head, set.as_deref(), &voters);
            let outlook = ForkOutlook { lacks: self.lacks(&forks, head), ..outlook };
            shown = self.measure(&outlook, voters, &shown);
            let warning = outlook.warning(now_ms() / 1_000);
            if warning != logged || logged_at.elapsed() >= REMINDER_INTERVAL {
                warning.iter().for_each(|warning| warn!("{warning}"));
                (logged, logged_at) = (warning, Instant::now());
            }
            self.outlook.send_replace(outlook);
            if shutdown.run_until_cancelled(tokio::time::sleep(INTERVAL)).await.is_none() {
                return;
            }
        }
    }

    /// Names what the configuration lacks for the parameters in force, to come or announced.
    fn lacks(&self, forks: &Forks, head: u64) -> Option<String> {
        let parameters = forks.parameters();
        let announced =
            forks.read.announced.as_ref().and(forks.read.announced_change.values().ok());
        let coming = parameters.times().filter(|time| *time > head);
        let all = [head].into_iter().chain(coming).map(|time| parameters.at(time));
        all.chain(announced.map(|it| parameters.at(u64::MAX).overlaid(&it)))
            .find_map(|values| lacks_for_parameters(&self.config, &values))
    }

    fn voters(&self, set: &EpochSet, forks: &Forks) -> Vec<Voter> {
        let (l1, book) = (self.l1.borrow(), self.book.borrow());
        let signalled = forks.read.announced.as_ref().map_or(&[][..], |it| &it.signalled);
        let voter = |member: &Member| {
            let hello = l1.endpoint_of(member).and_then(|it| book.get(&it.node_id));
            let (name, schedule) = if Some(member.signer) == self.signer {
                (Some(self.config.name.as_str()), Some(forks.schedule().known()))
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
            let real = outlook.upgrades.iter().filter(|it| it.is_own || it.has_quorum);
            // Nor must a change of parameters, before the first signals are final.
            let mut real =
                real.filter(|it| !it.is_announced || it.changes.is_empty() || !it.ready.is_empty());
            let missed = real.find(|upgrade| upgrade.not_ready.contains(&labels.validator));
            gauges.set(labels, missed.map_or(0, |upgrade| upgrade.time.max(1)));
        }
        before.iter().filter(|labels| !now.contains(labels)).for_each(|gone| gauges.remove(gone));
        now
    }
}
