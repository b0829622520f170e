//! Lets a validator monitor the attester committee, so that a missing or disagreeing member raises
//! an alert before withdrawals depend on it.

use std::{mem, time::Duration};

use alloy_primitives::Address;
use ande_l1::{L1View, RootRecord};
use ande_rpc::{AttesterState, BridgeProgress};
use ande_store::Store;
use ande_util::telemetry::{AttesterLabels, Metrics};
use futures::StreamExt as _;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    attester_client::{AttesterClient, NoSignature},
    parts::BridgeParts,
};

/// Bounds of the time between two rounds of requests, which is a quarter of the withdrawal delay.
const MIN_INTERVAL: Duration = Duration::from_secs(5);
const MAX_INTERVAL: Duration = Duration::from_secs(60);

/// Requests the newest settled batch from every attester, and publishes the results as metrics and
/// in the status.
#[derive(Debug)]
pub struct AttesterWatch {
    l1_chain_id: u64,
    store: Store,
    l1: watch::Receiver<L1View>,
    metrics: Metrics,
    client: Option<AttesterClient>,
    progress: watch::Sender<BridgeProgress>,
}

fn labels(attester: Address) -> AttesterLabels {
    AttesterLabels { attester: attester.to_string() }
}

fn outcome(missing: Option<NoSignature>) -> (AttesterState, Option<String>) {
    match missing {
        None => (AttesterState::Signs, None),
        Some(NoSignature::Late) => (AttesterState::Behind, None),
        Some(NoSignature::Failed(cause)) => (AttesterState::Unreachable, Some(cause)),
        Some(NoSignature::Disagrees(cause)) => (AttesterState::Disagrees, Some(cause)),
    }
}

impl AttesterWatch {
    /// Creates the watcher, which sends no request until it runs.
    #[must_use]
    pub fn new(l1_chain_id: u64, parts: BridgeParts) -> Self {
        let BridgeParts { store, l1, metrics, progress, .. } = parts;
        Self { l1_chain_id, store, l1, metrics, client: None, progress }
    }

    /// Runs until `stop`.
    pub async fn run(mut self, stop: CancellationToken) {
        let work = async {
            loop {
                // The attesters get one interval to see the batch settled.
                let batch = RootRecord::newest_settled(&self.store).await;
                let delay = self.l1.borrow().bridge.as_ref().map_or(0, |bridge| bridge.delay);
                let interval = Duration::from_secs(delay / 4).clamp(MIN_INTERVAL, MAX_INTERVAL);
                tokio::time::sleep(interval).await;
                self.follow_committee();
                match batch {
                    Ok(Some(batch)) => self.survey(&batch).await,
                    Ok(None) => {}
                    Err(error) => warn!(%error, "cannot read the newest settled batch"),
                }
            }
        };
        stop.run_until_cancelled(work).await;
    }

    fn follow_committee(&mut self) {
        let bridge = self.l1.borrow().bridge.clone().filter(|bridge| !bridge.is_closed());
        let current = bridge.as_ref().and_then(|bridge| bridge.committee());
        let known = self.client.as_ref().zip(current);
        if known.is_some_and(|(client, (verifier, committee))| client.is_for(verifier, committee)) {
            return;
        }
        let mut former = Default::default();
        self.progress.send_modify(|progress| mem::swap(&mut former, &mut progress.attesters));
        for (attester, _) in former {
            self.metrics.bridge_attester_up.remove(&labels(attester));
            self.metrics.bridge_attester_disagrees.remove(&labels(attester));
        }
        let threshold = current.map_or(0, |(_, committee)| committee.threshold);
        self.metrics.bridge_attester_threshold.set(threshold as u64);
        self.client = current.and_then(|(verifier, committee)| {
            let client = AttesterClient::new(self.l1_chain_id, verifier, committee.clone());
            client.inspect_err(|error| warn!(%error, "cannot monitor the attesters")).ok()
        });
    }

    async fn survey(&self, batch: &RootRecord) {
        let Some(client) = &self.client else { return };
        let mut responses = client.request_all(batch);
        while let Some((attester, response)) = responses.next().await {
            let missing = response.err();
            let disagrees = matches!(missing, Some(NoSignature::Disagrees(_)));
            self.metrics.bridge_attester_up.set(&labels(attester), missing.is_none().into());
            self.metrics.bridge_attester_disagrees.set(&labels(attester), disagrees.into());
            let (outcome, mut before) = (outcome(missing.clone()), None);
            self.progress.send_modify(|it| before = it.attesters.insert(attester, outcome.clone()));
            if before.unwrap_or((AttesterState::Signs, None)) != outcome {
                let batch = batch.batch_index;
                match missing {
                    Some(reason) => warn!(%attester, batch, %reason, "an attester does not sign"),
                    None => info!(%attester, batch, "an attester signs again"),
                }
            }
        }
    }
}
