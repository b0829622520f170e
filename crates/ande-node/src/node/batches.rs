//! How the blocks of a node get to the settlement chain.

use ande_batcher::{
    Batcher, BatcherConfig, BatcherError, BatcherParts, CheckpointService, Ledger, follow_cut_rules,
};
use ande_l1::{BlobSource, TxConfig, TxManager};
use ande_peer::PeerClient;
use ande_rpc::Draining;

use super::{
    Node, alarm::Alarm, bridge_watch::BridgeWatch, chain::ChainServices, departure,
    forced_watch::ForcedWatch, fork_contract, services::Services,
};
use crate::{data_layer, eras, error::NodeError, findings, settlement::Settlement};

/// Starts what reads the settlement chain and posts there. Gives what signs the batches of others.
///
/// # Errors
/// Endpoints that can never be asked; store or sign guard fail.
pub(super) async fn start(
    node: &Node,
    chain: &ChainServices,
    settlement: Settlement,
    draining: Draining,
    services: &mut Services,
) -> Result<CheckpointService, NodeError> {
    let Node { config, keys, store, .. } = node;
    let Settlement { client, pace, reader, check, .. } = settlement;
    let rules = config.batcher.cut_rules();
    follow_cut_rules(store, &rules, &*node.signer()).await?;
    let ledger = Ledger::new(
        store.clone(),
        config.chain.l2_chain_id,
        node.block_zero.hash(),
        rules,
        keys.signer().unwrap_or_default(),
        chain.batch_room.clone(),
    );
    let layer = data_layer::open(config, keys.celestia.clone())?;
    let checkpoints =
        CheckpointService::new(ledger.clone(), node.signer(), node.l1.clone(), layer.clone());
    let transactions = TxManager::new(
        client.clone(),
        store.clone(),
        &keys.poster,
        TxConfig {
            poll_interval: config.l1.poll_interval,
            fees: config.l1.fees,
            ..TxConfig::default()
        },
    );
    // It will never vote again, so it must not tell the contracts that it is there.
    let is_held = findings::is_held(&config.data_dir);
    if !is_held {
        fork_contract::start(node, chain, transactions.clone(), services)?;
    }
    let voter = keys.signer().filter(|_| node.signer.is_some() && !is_held);
    if let Some(signer) = voter {
        let (l1, unseated) = (node.l1.clone(), node.directory.unseated());
        let departure = departure::watch(signer, l1, unseated, store.clone(), node.stop.clone());
        services.spawn("departure", departure);
    }
    let batcher = Batcher::new(
        BatcherConfig { enabled: config.batcher.enabled && voter.is_some(), ..config.batcher },
        BatcherParts {
            ledger,
            service: checkpoints.clone(),
            signer: node.signer(),
            peers: PeerClient::clone(&node.peer_client),
            transactions,
            blobs: BlobSource::new(client, config.beacon_urls.clone(), config.l1.timeout)?,
            pace,
            layer,
            consensus: config.l1.consensus,
            view: node.l1.clone(),
            metrics: node.metrics.clone(),
        },
    );
    services.spawn("settlement reader", async move {
        match reader.await {
            Ok(ended) => ended.map_err(NodeError::from),
            Err(_) => Err(NodeError::Service("settlement reader")),
        }
    });
    services.spawn("deployment check", async move {
        check.await.unwrap_or(Err(NodeError::Service("deployment check")))
    });
    if let Some(watch) = ForcedWatch::of(node, chain) {
        services.spawn_steady("forced queue", watch.run(node.stop.clone()));
    }
    let alarm = Alarm::of(node, draining);
    let start = store.forced_start().await?;
    let watch =
        chain.execution.reader().and_then(|evm| BridgeWatch::of(node, evm, alarm.clone(), start));
    let has_bridge = watch.is_some();
    if let Some(watch) = watch {
        services.spawn_steady("bridge watch", watch.run(node.stop.clone()));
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
        let era = eras::watch_era(node.l1.clone(), store.clone(), node.era, node.stop.clone());
        services.spawn("era", era);
    }
    Ok(checkpoints)
}
