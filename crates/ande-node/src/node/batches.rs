//! Starts the services of a chain with L1: the batcher, and the watchers of the bridge, the forced
//! queue, hard forks and eras.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_batcher::{
    Batcher, BatcherConfig, BatcherError, BatcherParts, CheckpointService, Ledger, ReportReader,
    follow_cut_rules,
};
use ande_config::data_layer;
use ande_execution::EvmReader;
use ande_l1::{BlobSource, TxConfig, TxKey, TxManager};
use ande_membership::{watch_departure, watch_era};
use ande_peer::PeerClient;
use ande_preflight::check_posting_key;
use ande_rpc::{AttestationSource, Draining};
use ande_sync::is_held;
use futures::FutureExt as _;

use super::{
    Node, attester::Attester, attester_watch::AttesterWatch, bridge_watch::BridgeWatch,
    chain::ChainServices, forced_watch::ForcedWatch, fork_contract, fraud_alarm::FraudAlarm,
    l1::Settlement, payouts::Payouts, report_watch::ReportWatch, services::Services, spending,
    voting_key::VotingKey,
};
use crate::error::NodeError;

/// The services that sign batches on request.
#[derive(Default)]
pub(super) struct Signers {
    /// Signs checkpoints for other validators.
    pub(super) checkpoints: Option<CheckpointService>,
    pub(super) attester: Option<Arc<dyn AttestationSource>>,
}

/// Starts the services that read from L1 and post to it.
///
/// # Errors
/// An endpoint is invalid, or the database or the slashing protection file fails.
pub(super) async fn start(
    node: &Node,
    chain: &ChainServices,
    settlement: Settlement,
    draining: Draining,
    services: &mut Services,
) -> Result<Signers, NodeError> {
    let Node { config, keys, store, .. } = node;
    let Settlement { client, pace, reader, check, .. } = settlement;
    let rules = config.batcher.cut_rules();
    follow_cut_rules(store, &rules, &*node.signer()).await?;
    let ledger = Ledger::new(
        store.clone(),
        config.chain.l2_chain_id,
        node.block_zero.hash(),
        rules,
        chain.execution.reader().map(|evm| evm.fee_schedule().clone()).unwrap_or_default(),
        keys.signer().unwrap_or_default(),
        chain.batch_room.clone(),
    );
    let layer = data_layer::open(config, keys.celestia.clone())?;
    let checkpoints = CheckpointService::new(
        ledger.clone(),
        node.signer(),
        node.l1.clone(),
        layer.clone(),
        config.batcher.takeover,
    );
    let tx_config = TxConfig {
        poll_interval: config.l1.poll_interval,
        fees: config.l1.fees,
        ..TxConfig::default()
    };
    let manager = |key| TxManager::new(client.clone(), store.clone(), key, tx_config);
    let transactions = manager(TxKey::Local(keys.poster.clone()));
    // Two managers for one key would compete for its nonces.
    let voting_key = match node.signer.as_ref().and_then(VotingKey::remote) {
        Some(signer) => Some(TxKey::Remote(signer.clone(), config.domain())),
        None => keys
            .local_validator()
            .filter(|it| it.address() != keys.poster.address())
            .map(TxKey::from),
    };
    let voting_key = voting_key.map(manager);
    if voting_key.is_some() {
        let check = check_posting_key(client.by_majority(), config.l1.consensus, keys.poster.address());
        let check = node.stop.clone().run_until_cancelled_owned(check);
        services.spawn("posting key check", async { check.await.map_or(Ok(()), Err) });
    }
    // A node that `rewind` has pinned never votes again, so it must not signal to the contracts.
    let is_held = is_held(&config.data_dir);
    if !is_held {
        fork_contract::start(node, chain, transactions.clone(), services)?;
    }
    let voter = keys.signer().filter(|_| node.signer.is_some() && !is_held);
    if let Some(signer) = voter {
        let (l1, unseated) = (node.l1.clone(), node.directory.unseated());
        let departure = watch_departure(signer, l1, unseated, store.clone(), node.stop.clone());
        services.spawn("departure", async { NodeError::on_new_era(departure.await?) });
    }
    let posts = config.batcher.enabled && voter.is_some();
    if posts {
        let bytes = config.batcher.max_request_bytes();
        let probes = client.clone().watch_size_limits(bytes, node.stop.clone());
        services.spawn_steady("L1 size limits", probes);
        spending::watch_poster(node, transactions.clone(), services);
    }
    if let Some(signer) = voter {
        super::tips::start(node, chain, (client.clone(), signer), services);
        let reader = ReportReader::new(&client, ledger.clone(), config.l1.consensus);
        start_fees(node, chain, signer, reader, transactions.clone(), services);
    }
    let batcher = Batcher::new(
        BatcherConfig { enabled: posts, ..config.batcher },
        BatcherParts {
            ledger,
            service: checkpoints.clone(),
            signer: node.signer(),
            peers: PeerClient::clone(&node.peer_client),
            transactions,
            voting_key,
            blobs: BlobSource::new(client.clone(), config.beacon_urls.clone(), config.l1.timeout)?,
            pace,
            layer,
            consensus: config.l1.consensus,
            view: node.l1.clone(),
            metrics: node.metrics.clone(),
        },
    );
    services.spawn("L1 reader", async move {
        match reader.await {
            Ok(ended) => ended.map_err(NodeError::from),
            Err(_) => Err(NodeError::Service("L1 reader")),
        }
    });
    services.spawn("deployment check", async move {
        check.await.unwrap_or(Err(NodeError::Service("deployment check")))
    });
    if let Some(watch) = ForcedWatch::of(node, chain) {
        services.spawn_steady("forced queue", watch.run(node.stop.clone()));
    }
    let alarm = FraudAlarm::of(node, draining);
    let start = store.forced_start().await?;
    let watch =
        chain.execution.reader().and_then(|evm| BridgeWatch::of(node, evm, alarm.clone(), start));
    let has_bridge = watch.is_some();
    if let Some(watch) = watch {
        services.spawn_steady("bridge watch", watch.run(node.stop.clone()));
    }
    if has_bridge && voter.is_some() {
        services.spawn_steady("attester watch", AttesterWatch::of(node).run(node.stop.clone()));
    }
    let attester = Attester::of(node, chain, &client, alarm.clone());
    if let Some(attester) = attester.clone() {
        services.spawn_steady("attester", attester.run(node.stop.clone()));
    }
    let stop = node.stop.clone();
    services.spawn("batcher", async move {
        match batcher.run(stop.child_token()).await {
            Err(error @ BatcherError::Diverged { .. }) if has_bridge => {
                alarm.raise(&format!("forged batch: {error}"));
                stop.cancelled().await;
                Ok(())
            }
            ended => ended,
        }
    });
    if !is_held {
        let era = watch_era(node.l1.clone(), store.clone(), node.era, node.stop.clone());
        services.spawn_era_watch("era", era);
    }
    Ok(Signers { checkpoints: Some(checkpoints), attester: attester.map(|it| it as _) })
}

/// Starts a validator's services for fees, if the genesis file schedules any.
fn start_fees(
    node: &Node,
    chain: &ChainServices,
    signer: Address,
    reader: ReportReader,
    transactions: TxManager,
    services: &mut Services,
) {
    let has_fees = |evm: &EvmReader| evm.fee_schedule().enabled().next().is_some();
    let Some(evm) = chain.execution.reader().filter(has_fees) else { return };
    let payouts = Payouts::new(node, (signer, evm.clone()), transactions);
    let watch = ReportWatch::new(node, chain, (signer, evm), reader, payouts.pay_to.subscribe());
    let watching = node.stop.clone().run_until_cancelled_owned(watch.run());
    services.spawn_steady("fee reports", watching.map(drop));
    if node.config.batcher.enabled {
        let claiming = node.stop.clone().run_until_cancelled_owned(payouts.run());
        services.spawn_steady("fee payouts", claiming.map(drop));
    }
}
