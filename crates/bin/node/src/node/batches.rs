//! Starts the services of a chain with L1: the batcher and the keeper, and through other modules the
//! bridge's services and the validator's watchers.

use std::{sync::Arc, time::Duration};

use ande_batcher::{
    Batcher, BatcherConfig, BatcherError, BatcherParts, CheckpointService, Ledger, PostedData,
    follow_cut_rules,
};
use ande_bridge::{FraudAlarm, is_held};
use ande_config::data_layer;
use ande_keeper::{Keeper, sample_posting_account};
use ande_l1::{BlobSource, L1Reader, MaintenanceSender, TxConfig, TxKey, TxManager};
use ande_membership::{watch_departure, watch_era};
use ande_net::peer::PeerClient;
use ande_preflight::check_posting_key;
use ande_rpc::{AttestationSource, Draining};
use ande_sync::follow_fork_contract;
use ande_util::clock::Scheduled;
use futures::{TryFutureExt as _, future::OptionFuture};
use tokio_util::sync::CancellationToken;

use super::{
    Node, bridge, chain::ChainServices, l1::Settlement, services::Services, validator_duties,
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
    follow_cut_rules(store, &config.batcher.cut_rules(), &*node.signer()).await?;
    let evm = chain.execution.reader();
    let ledger = Ledger::new(
        store.clone(),
        config.chain.l2_chain_id,
        node.block_zero.hash(),
        node.scheduled(|it| it.batcher.cut_rules()),
        Scheduled::new(move |time| evm.as_ref()?.fee_schedule().at(time).copied()),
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
        let check =
            check_posting_key(client.by_majority(), config.l1.consensus, keys.poster.address());
        let check = node.stop.clone().run_until_cancelled_owned(check);
        services.spawn("posting key check", async { check.await.map_or(Ok(()), Err) });
    }
    // A node that `rewind` has pinned never votes again, so it must not signal to the contracts.
    let is_held = is_held(&config.data_dir);
    if !is_held {
        start_fork_reader(node, chain, services)?;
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
        let sampling = sample_posting_account(
            store.clone(),
            transactions.clone(),
            node.l1.clone(),
            node.finances.clone(),
        );
        services.spawn_until_stop("posting account", sampling);
    }
    validator_duties::start(node, chain, &transactions, &ledger, voter.is_some(), services)?;
    let keeper = voter.is_some().then(|| {
        let sender = MaintenanceSender {
            validator: node.signer().address(),
            store: store.clone(),
            transactions: transactions.clone(),
            voting_key: voting_key.clone(),
            consensus: config.l1.consensus,
            takeover: config.batcher.takeover,
        };
        let keeper = Keeper::new(sender, node.signer(), node.l1.clone(), node.metrics.clone())
            .reporting_to(node.bridge.clone());
        if posts { keeper } else { keeper.only_for_removals() }
    });
    let blobs = BlobSource::new(client.clone(), config.beacon_urls.clone(), config.l1.timeout)?;
    let posted =
        PostedData::new(ledger.clone(), &client, blobs.clone(), layer.clone(), config.domain());
    let batcher = Batcher::new(
        node.scheduled(|it| it.batcher).map(move |it| BatcherConfig { enabled: posts, ..it }),
        BatcherParts {
            ledger,
            service: checkpoints.clone(),
            signer: node.signer(),
            peers: PeerClient::clone(&node.peer_client),
            transactions,
            voting_key,
            blobs,
            pace,
            layer,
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
    let (alarm, attester) =
        bridge::start(node, chain, &client, posted, draining, voter.is_some(), services).await?;
    let (tick, stop) = (config.batcher.tick(), node.stop.clone());
    services.spawn("batcher and keeper", run_batcher(batcher, keeper, tick, alarm, stop));
    if !is_held {
        let era = watch_era(node.l1.clone(), store.clone(), node.era, node.stop.clone());
        services.spawn_era_watch("era", era);
    }
    Ok(Signers { checkpoints: Some(checkpoints), attester })
}

/// Runs the batcher and the keeper until `stop`. Both end when one fails, so that a node whose chain
/// contradicts L1 sends no further maintenance call. `alarm` is present on a chain with a bridge.
async fn run_batcher(
    batcher: Batcher,
    keeper: Option<Keeper>,
    tick: Duration,
    alarm: Option<FraudAlarm>,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let keeper = OptionFuture::from(keeper.map(|keeper| keeper.run(tick, stop.clone())));
    let keeper = async { Ok::<_, NodeError>(keeper.await.transpose()?) };
    let ended = tokio::try_join!(batcher.run(stop.clone()).err_into(), keeper);
    match (ended, alarm) {
        (Err(NodeError::Batcher(error @ BatcherError::Diverged { .. })), Some(alarm)) => {
            alarm.raise(&format!("forged batch: {error}"));
            stop.cancelled().await;
            Ok(())
        }
        (ended, _) => ended.map(drop),
    }
}

/// Starts to read the fork contract, if the genesis names one.
fn start_fork_reader(
    node: &Node,
    chain: &ChainServices,
    services: &mut Services,
) -> Result<(), NodeError> {
    let (Some(_), Some(evm)) = (chain.execution.forks.contract, chain.execution.reader()) else {
        return Ok(());
    };
    let Node { config, store, l1, stop, .. } = node;
    let (reader, pause) = (L1Reader::connect(config.l1.clone())?, config.l1.idle_interval);
    let following =
        follow_fork_contract(reader, l1.clone(), pause, store.clone(), evm, node.forks.clone());
    let following = stop.clone().run_until_cancelled_owned(following);
    services.spawn("fork contract", async { following.await.unwrap_or(Ok(())) });
    Ok(())
}
