//! Periodically updates the gauges that mirror the state of the engine, the chain, L1 and the
//! mempool.

use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use ande_consensus_api::{EnginePhase, Heads, TransactionIngress, View};
use ande_execution::{ClientHealth, ClientStatus, EvmReader};
use ande_l1::{EndpointStatus, ForcedBacklog, L1View, Standing, ValidatorStatus};
use ande_net::peer::PeerClient;
use ande_primitives::Height;
use ande_signing::remote_signer::{Role, SignerState};
use ande_store::Store;
use ande_util::{
    clock::now_ms,
    telemetry::{Metrics, ValidatorStatusLabels},
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Node, chain::ChainServices};

const INTERVAL: Duration = Duration::from_millis(500);

/// The label value of each validator status.
const STATUSES: [(ValidatorStatus, &str); 5] = [
    (ValidatorStatus::Active, "active"),
    (ValidatorStatus::Jailed, "jailed"),
    (ValidatorStatus::Exiting, "exiting"),
    (ValidatorStatus::Tombstoned, "tombstoned"),
    (ValidatorStatus::Exited, "exited"),
];

/// The sources of the gauges.
pub(super) struct Observed {
    metrics: Metrics,
    store: Store,
    view: watch::Receiver<View>,
    heads: watch::Receiver<Heads>,
    l1: watch::Receiver<L1View>,
    ingress: Arc<dyn TransactionIngress>,
    /// None with the executor `none`.
    evm: Option<EvmReader>,
    client: Option<watch::Receiver<ClientStatus>>,
    signer: Option<watch::Receiver<SignerState>>,
    peer_client: Arc<PeerClient>,
    /// Maximum number of transactions in the mempool.
    pool_capacity: usize,
    data_dir: PathBuf,
}

/// Runs until `shutdown`.
pub(super) async fn observe(observed: Observed, shutdown: CancellationToken) {
    let started = Instant::now();
    let mut timeouts = 0;
    loop {
        observed.once(started, &mut timeouts).await;
        tokio::select! {
            () = shutdown.cancelled() => return,
            () = tokio::time::sleep(INTERVAL) => {}
        }
    }
}

impl Observed {
    pub(super) fn new(node: &Node, chain: &ChainServices, view: watch::Receiver<View>) -> Self {
        Self {
            metrics: node.metrics.clone(),
            store: node.store.clone(),
            view,
            heads: node.store.heads(),
            l1: node.l1.clone(),
            ingress: chain.ingress.clone(),
            evm: chain.execution.reader(),
            client: chain.execution.client(),
            signer: node.signer_state(),
            peer_client: node.peer_client.clone(),
            pool_capacity: node.config.pool.max_transactions,
            data_dir: node.config.data_dir.clone(),
        }
    }

    async fn once(&self, started: Instant, timeouts: &mut u64) {
        let metrics = &self.metrics;
        let view = self.view.borrow().clone();
        let heads = *self.heads.borrow();
        self.engine(&view, timeouts);
        self.committee(&view, heads).await;

        let applied = self.evm.as_ref().map_or(heads.latest, |evm| Height(evm.head().number));
        for (label, height) in [
            ("latest", heads.latest),
            ("applied", applied),
            ("safe", heads.safe),
            ("finalized", heads.finalized),
        ] {
            metrics.chain_head.set(&ande_util::telemetry::HeadLabels::new(label), height.0);
        }
        metrics.chain_block_height.set(heads.latest.0);

        let pool = self.ingress.status();
        metrics.evm_txpool_pending.set(pool.pending as u64);
        metrics.evm_txpool_queued.set(pool.queued as u64);
        metrics.pool_bytes.set(pool.bytes as u64);
        metrics.queue_depth.set((pool.pending + pool.queued) as u64);
        metrics.queue_capacity.set(self.pool_capacity as u64);
        let forwarded = self.peer_client.transactions_sent();
        metrics.tx_forwarded.raise_to(forwarded);
        metrics.tx_forwarded_gauge.set(forwarded);

        self.settlement();
        self.forced_queue().await;
        self.execution_client();
        self.remote_signer();
        self.machine();
        metrics.uptime_ms.set(u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX));
    }

    fn engine(&self, view: &View, timeouts: &mut u64) {
        let metrics = &self.metrics;
        metrics.consensus_is_proposer.set_flag(view.is_proposer);
        metrics.leader_is_leader.set_flag(view.is_proposer);
        metrics.consensus_is_validator.set_flag(view.is_validator);
        metrics.consensus_epoch.set(view.epoch.0);
        metrics.consensus_round.set(u64::from(view.round.0));
        metrics.consensus_paused.set_flag(*self.store.paused().borrow());
        metrics.consensus_halted.set_flag(matches!(view.phase, EnginePhase::Halted(_)));
        metrics.consensus_waiting_for_set.set_flag(view.phase == EnginePhase::WaitingForSet);
        metrics.p2p_peers.set(view.peers.len() as u64);
        metrics.consensus_timeout_events.inc_by(view.timeouts.saturating_sub(*timeouts));
        metrics.consensus_leader_failures.raise_to(view.leader_failures);
        metrics.consensus_refusals.raise_to(view.refusals);
        metrics.consensus_leader_changes.raise_to(view.leader_changes);
        *timeouts = view.timeouts;
    }

    async fn committee(&self, view: &View, heads: Heads) {
        let Ok(Some(set)) = self.store.set_at(view.height).await else { return };
        let metrics = &self.metrics;
        metrics.consensus_active_validators.set(set.committee.size() as u64);
        metrics.consensus_fault_tolerance.set(set.committee.fault_tolerance(set.quorum) as u64);
        metrics.epoch_idx.set(set.rules.window_of(view.height).0);
        let proposer = view.proposer.and_then(|signer| set.committee.get(signer));
        metrics.consensus_current_proposer.set(proposer.map_or(0, |member| u64::from(member.id)));
        metrics.consensus_rotation_count.set(set.rules.window_of(heads.latest).0);
    }

    fn execution_client(&self) {
        let Some(client) = &self.client else { return };
        let (metrics, client) = (&self.metrics, client.borrow());
        metrics.client_up.set_flag(client.health == ClientHealth::Up);
        metrics.client_head.set(client.head);
        metrics.client_failures.raise_to(client.failures);
        metrics.client_blocks_fed.raise_to(client.fed);
    }

    fn remote_signer(&self) {
        let Some(signer) = &self.signer else { return };
        let (metrics, signer) = (&self.metrics, signer.borrow());
        metrics.signer_down.set_flag(matches!(signer.role, Role::Unavailable(_)));
        metrics.signer_standby.set_flag(matches!(signer.role, Role::Standby(_)));
        metrics.signer_signatures.raise_to(signer.signatures);
        metrics
            .signer_wait
            .raise_to(signer.signing_time.as_micros().try_into().unwrap_or(u64::MAX));
        metrics.signer_rejections.raise_to(signer.rejections);
    }

    fn settlement(&self) {
        let metrics = &self.metrics;
        let l1 = self.l1.borrow();
        metrics.l1_up.set_flag(l1.error.is_none() && l1.last_ok.is_some());
        let agrees = |endpoint: &&EndpointStatus| endpoint.standing == Standing::Agrees;
        metrics.l1_endpoints.set(l1.endpoints.len() as u64);
        metrics.l1_endpoints_agreeing.set(l1.endpoints.iter().filter(agrees).count() as u64);
        let limited = l1.endpoints.iter().filter(|endpoint| endpoint.size_limit.is_some());
        metrics.l1_endpoints_size_limited.set(limited.count() as u64);
        metrics.l1_latest_block.set(l1.latest);
        metrics.l1_final_block.set(l1.final_block);
        if let Some(last) = l1.last_ok {
            metrics.l1_view_age.set(last.elapsed().as_secs_f64());
        }
        metrics.l1_frozen_epoch.set(l1.last_frozen_epoch.map_or(0, |epoch| epoch.0));
        let due_in = l1.forced_due_at.map(|due_at| due_at as f64 - l1.latest_time as f64);
        metrics.forced_due_in.set(due_in.unwrap_or(f64::NAN));
        let mut stake = 0.0;
        for (status, name) in STATUSES {
            let with = l1.validators.iter().filter(|validator| validator.status == status);
            if status == ValidatorStatus::Active {
                stake = with.clone().map(|validator| f64::from(validator.stake)).sum();
            }
            metrics.l1_validators.set(&ValidatorStatusLabels::new(name), with.count() as u64);
        }
        metrics.l1_active_stake.set(stake);
    }

    async fn forced_queue(&self) {
        let tail = self.l1.borrow().forced.tail;
        let Ok(backlog) = ForcedBacklog::read(tail, &self.store).await else { return };
        self.metrics.forced_waiting.set(backlog.waiting);
        let age_ms = |queued: u64| now_ms().saturating_sub(queued.saturating_mul(1_000));
        self.metrics
            .forced_oldest_age
            .set(backlog.oldest.map_or(0.0, |queued| age_ms(queued) as f64 / 1_000.0));
    }

    fn machine(&self) {
        let metrics = &self.metrics;
        if let Ok(disk) = rustix::fs::statvfs(&self.data_dir) {
            metrics.node_disk_free.set(disk.f_bavail.saturating_mul(disk.f_frsize));
            metrics.node_disk_size.set(disk.f_blocks.saturating_mul(disk.f_frsize));
        }
        if let Some(kib) = resident_kib() {
            metrics.node_resident_memory.set(kib.saturating_mul(1024));
        }
    }
}

/// Linux only.
fn resident_kib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse().ok()
}
