//! Polls L1 and publishes the result as an [`L1View`].

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Keccak256},
    rpc::types::{Filter, Log},
};
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator as Coordinator};
use ande_primitives::{Epoch, Era, Height};
use ande_store::{Store, StoreError};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use crate::{
    BridgeView, Coordinators, L1Block, L1Client, L1Config, L1Error, L1View, LaunchProgress, Pace,
    cached_view,
    final_state::{FinalState, PollError},
    read_config, read_tip,
    validators::read_validators,
};

/// Interval at which all contract state is read again, even without events.
const FULL_READ_INTERVAL: Duration = Duration::from_secs(600);
/// Number of recent block intervals that are kept.
const BLOCK_TIMES: usize = 8;
/// Maximum retry delay while L1 cannot be read.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(5);

struct Events {
    /// Digest of all the events. It changes with every new event and with a reorg.
    latest: B256,
    /// Whether any of the events is in a block that became final.
    any_final: bool,
    /// The events of the bridge, its verifier and its admin.
    of_bridge: Vec<Log>,
}

/// Keeps the [`L1View`] up to date.
pub(crate) struct Poller {
    client: L1Client,
    config: L1Config,
    pace: Pace,
    bridge: Option<Address>,
    coordinators: Coordinators,
    store: Store,
    final_state: FinalState,
    view: watch::Sender<L1View>,
    /// Digest of the events after the final block when the latest state was read, if it is known.
    events: Option<B256>,
    /// The events of the bridge, its verifier and its admin when the bridge was read, if they are known.
    bridge_events: Option<Vec<Log>>,
    /// Number of the final block up to which the final state was read.
    final_read: Option<u64>,
    /// Whether the last poll left part of the final state unread.
    final_due: bool,
    /// A number of blocks for which no endpoint returned the events in one request.
    refused_span: Option<u64>,
    /// Whether the last request for events failed.
    events_failed: bool,
    /// When the latest state was read as a whole.
    read_at: Option<Instant>,
    /// Times between the last blocks.
    block_times: VecDeque<Duration>,
    /// The view as it was last cached in the store.
    stored: L1View,
    /// Last error written to the log.
    reported: Option<String>,
}

impl Poller {
    pub(crate) fn new(
        client: L1Client,
        config: L1Config,
        pace: Pace,
        (coordinators, bridge): (Coordinators, Option<Address>),
        (store, first): (Store, (Height, Era)),
        view: watch::Sender<L1View>,
    ) -> Self {
        let contracts = (config.consensus, coordinators.clone());
        Self {
            final_state: FinalState::new(client.clone(), contracts, store.clone(), first),
            store,
            bridge,
            coordinators,
            client,
            config,
            pace,
            view,
            events: None,
            bridge_events: None,
            final_read: None,
            final_due: false,
            refused_span: None,
            events_failed: false,
            read_at: None,
            block_times: VecDeque::new(),
            stored: L1View::default(),
            reported: None,
        }
    }

    /// Polls until `shutdown`. Ends earlier only if the store fails or contradicts the final state
    /// of L1.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) -> Result<(), StoreError> {
        self.stored = cached_view::load(&self.store).await?;
        self.view.send_replace(self.stored.clone());
        let mut failures = 0u32;
        loop {
            let polled = tokio::select! {
                () = shutdown.cancelled() => return Ok(()),
                polled = self.poll() => polled,
            };
            match polled {
                Ok(()) => failures = 0,
                Err(PollError::Store(error)) => return Err(error),
                Err(PollError::L1(error)) => {
                    failures = failures.saturating_add(1);
                    self.failed(&error);
                }
            }
            if failures == 0 && self.final_state.is_behind() {
                continue;
            }
            let config = &self.config;
            let view = self.view.borrow().clone();
            let pause = async {
                if failures == 0 {
                    return self.pace.pause(config, &view).await;
                }
                let interval = config.poll_interval;
                let longest = interval.max(MAX_RETRY_DELAY);
                tokio::time::sleep(interval.saturating_mul(1 << failures.min(5)).min(longest))
                    .await;
            };
            if shutdown.run_until_cancelled(pause).await.is_none() {
                return Ok(());
            }
        }
    }

    fn failed(&mut self, error: &L1Error) {
        let text = error.to_string();
        if self.reported.as_ref() != Some(&text) {
            warn!(error = %text, "L1 cannot be read, trying again");
            self.reported = Some(text.clone());
        }
        // Events may have been missed, so the next successful poll reads all state and needs no
        // events.
        self.read_at = None;
        self.final_read = None;
        let endpoints = self.client.endpoints();
        self.view.send_if_modified(|view| {
            view.endpoints = endpoints;
            let changed = view.error.as_ref() != Some(&text);
            view.error = Some(text);
            changed
        });
    }

    async fn poll(&mut self) -> Result<(), PollError> {
        let latest = self.client.latest_block().await?;
        let fresh = !self.final_state.is_behind()
            && self.read_at.is_some_and(|at| at.elapsed() < FULL_READ_INTERVAL);
        let is_bridge_read = self.view.borrow().bridge.as_ref().is_none_or(|it| it.error.is_none());
        if fresh && is_bridge_read && self.view.borrow().latest_hash == latest.hash {
            self.view.send_if_modified(|view| {
                view.last_ok = Some(Instant::now());
                view.endpoints = self.client.endpoints();
                false
            });
            return Ok(());
        }
        let final_block = self.config.finality.final_block(&self.client, &latest).await?;
        let final_block = self.final_state.highest(final_block).await?;
        // On a chain with instant finality, a block may have arrived between the two requests.
        let latest = if final_block.number > latest.number { final_block } else { latest };
        let before = self.view.borrow().clone();
        let mut next = before.clone();
        if !fresh {
            self.refused_span = None;
        }
        let mut events = self.events(&final_block, &latest).await;
        let seen = events.as_ref().map(|events| events.latest);
        if !fresh || seen.is_none() || seen != self.events {
            self.read_latest(&mut next, &latest).await?;
        }
        let of_bridge = events.as_mut().map(|events| std::mem::take(&mut events.of_bridge));
        self.read_bridge(&mut next, &latest, of_bridge, fresh).await?;
        self.events = seen;
        let is_due = self.final_due || next.forced_error.is_some();
        if !fresh || is_due || events.is_none_or(|events| events.any_final) {
            self.read_final(&mut next, &final_block).await?;
        }
        if !self.final_due {
            self.final_read = Some(final_block.number);
            next.final_block = final_block.number;
            next.final_hash = final_block.hash;
        }
        if !fresh {
            self.read_at = Some(Instant::now());
        }
        if self.reported.take().is_some() {
            info!(latest = latest.number, "L1 can be read again");
        }
        next.block_time = self.block_time(&next, &latest);
        if latest.hash != before.latest_hash {
            next.latest_seen = Some(Instant::now());
        }
        next.latest = latest.number;
        next.latest_hash = latest.hash;
        next.latest_time = latest.timestamp;
        next.last_ok = Some(Instant::now());
        next.endpoints = self.client.endpoints();
        next.error = None;
        // If the final state was not read, the previous launch status stays.
        let is_launched = next.launched || (self.final_due && before.accepted_at.is_some());
        next.accepted_at = next.tip.map(|tip| tip.accepted_at).filter(|at| is_launched && *at != 0);
        match cached_view::save(&self.store, &self.stored, &next).await {
            Ok(()) => self.stored = next.clone(),
            Err(error) => {
                warn!(%error, "cannot cache the L1 view for the next start")
            }
        }
        if let Some(progress) = LaunchProgress::from_view(&next)
            && Some(progress) != LaunchProgress::from_view(&before)
            && self.store.latest() == Height(0)
        {
            info!("the chain has not launched: {progress}; {}", progress.remedy());
        }
        self.view.send_replace(next);
        Ok(())
    }

    /// Estimates the L1 block time as the shortest recent interval. A chain that was down, or that
    /// makes blocks only for transactions, has long intervals in between.
    fn block_time(&mut self, before: &L1View, latest: &L1Block) -> Option<Duration> {
        let blocks = latest.number.saturating_sub(before.latest);
        if before.latest_time > 0 && blocks > 0 {
            let seconds = latest.timestamp.saturating_sub(before.latest_time);
            self.block_times
                .push_back(Duration::from_millis(seconds.saturating_mul(1_000) / blocks));
        }
        while self.block_times.len() > BLOCK_TIMES {
            self.block_times.pop_front();
        }
        self.block_times.iter().min().copied()
    }

    /// Reads the final state. Full nodes keep the state of only the last 128 blocks. If finality
    /// lags further, the view keeps the previous final state and reports the error, and the latest
    /// state is still updated.
    async fn read_final(
        &mut self,
        next: &mut L1View,
        final_block: &L1Block,
    ) -> Result<(), PollError> {
        let mut read = next.clone();
        let failed = match self.final_state.read(&mut read, final_block).await {
            Ok(()) => None,
            Err(PollError::L1(error @ L1Error::Rpc { .. })) => Some(error.to_string()),
            Err(error) => return Err(error),
        };
        if let Some(reason) = failed.as_ref().filter(|_| next.final_error.is_none()) {
            let block = final_block.number;
            warn!(block, reason, "the state of the final L1 block cannot be read");
        }
        next.lacks_sets = read.lacks_sets;
        self.final_due = failed.is_some() || read.lacks_sets;
        if !self.final_due {
            *next = read;
        }
        next.final_error = failed;
        Ok(())
    }

    /// Fetches the contracts' events since the final state was last read. Contract state changes
    /// only with an event, so a poll without events needs no further requests.
    ///
    /// Returns `None` if no endpoint serves that block range in time; some provider plans allow
    /// only five blocks. The caller then reads all state, which costs less than paging through the
    /// logs.
    async fn events(&mut self, final_block: &L1Block, latest: &L1Block) -> Option<Events> {
        let config = &self.config;
        let from = self.final_read.unwrap_or(final_block.number).min(final_block.number);
        let span = latest.number.saturating_sub(from);
        if self.refused_span.is_some_and(|refused| span >= refused) {
            return None;
        }
        let mut contracts = self.coordinators.all();
        let mut bridge = Vec::from_iter(self.bridge);
        bridge.extend(self.view.borrow().bridge.iter().flat_map(BridgeView::companions));
        contracts.extend(bridge.iter().chain([&config.consensus]));
        let filter = Filter::new()
            .address(contracts)
            .from_block((from + 1).min(latest.number))
            .to_block(latest.number);
        let logs = self.client.logs(&filter).await;
        let failed_before = std::mem::replace(&mut self.events_failed, logs.is_err());
        let logs = match logs {
            Ok(logs) => logs,
            // Many deposits can make this request time out. The next request detects an outage.
            Err(error) => {
                debug!(span, %error, "cannot fetch the events of this block range");
                if failed_before || matches!(error, L1Error::Rpc { .. }) {
                    self.refused_span = Some(span);
                }
                return None;
            }
        };
        let mut hasher = Keccak256::new();
        let mut any_final = false;
        for log in &logs {
            if log.block_number.is_some_and(|number| number <= final_block.number) {
                any_final = true;
            }
            hasher.update(log.block_hash.unwrap_or_default());
            hasher.update(log.log_index.unwrap_or_default().to_be_bytes());
        }
        let of_bridge = logs.into_iter().filter(|log| bridge.contains(&log.address())).collect();
        Some(Events { latest: hasher.finalize(), any_final, of_bridge })
    }

    /// Reads the bridge only if it may have changed, which most batches do not cause.
    async fn read_bridge(
        &mut self,
        next: &mut L1View,
        latest: &L1Block,
        events: Option<Vec<Log>>,
        fresh: bool,
    ) -> Result<(), L1Error> {
        let Some(address) = self.bridge else { return Ok(()) };
        let before = next.bridge.as_ref();
        let expired = before.is_none_or(|it| {
            it.error.is_some() || it.expires_between(next.latest_time, latest.timestamp)
        });
        if !fresh || expired || events.is_none() || events != self.bridge_events {
            let at = BlockId::hash(latest.hash);
            let mut bridge = BridgeView::read(&self.client, address, before, at).await?;
            if let Some(reason) = &bridge.error
                && before.is_none_or(|it| it.error.is_none())
            {
                warn!(reason, "the bridge cannot be read; blocks and batches continue");
            }
            bridge.observe(events.as_deref().unwrap_or_default());
            (next.bridge, self.bridge_events) = (Some(bridge), events);
        }
        Ok(())
    }

    async fn read_latest(&mut self, next: &mut L1View, latest: &L1Block) -> Result<(), L1Error> {
        let (client, consensus) = (&self.client, self.config.consensus);
        let at = BlockId::hash(latest.hash);
        self.coordinators = self.coordinators.at(client, consensus, latest).await?;
        next.coordinators = self.coordinators.clone();
        let coordinator = self.coordinators.present();
        let tip = read_tip(client, coordinator, latest.hash).await?;
        let is_same_epoch =
            next.tip.replace(tip).zip(next.config).is_some_and(|(before, config)| {
                config.rules.epoch_of(before.end_height) == config.rules.epoch_of(tip.end_height)
            });
        let queue = client.call(coordinator, &Coordinator::forcedStateCall {}, at).await?;
        next.queued = queue.tail;
        next.forced_due_at = (queue.head < queue.tail).then_some(queue.firstDueAt);
        // Before the launch the epoch call reverts, and endpoints report reverts in different ways.
        next.latest_frozen_epoch =
            match client.call(consensus, &AndeConsensus::launchedCall {}, at).await? {
                true => Some(Epoch(
                    client.call(consensus, &AndeConsensus::lastFrozenEpochCall {}, at).await?,
                )),
                false => None,
            };
        next.validators = read_validators(client, consensus, at).await?;
        next.owner = Some(client.call(consensus, &AndeConsensus::ownerCall {}, at).await?);
        // After the launch parameters change only with an epoch.
        if !next.launched || !is_same_epoch {
            next.config = Some(read_config(client, consensus).await?);
        }
        Ok(())
    }
}
