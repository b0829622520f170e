//! Starts the services of the bridge.

use std::sync::Arc;

use ande_batcher::PostedData;
use ande_bridge::{Attester, AttesterWatch, BridgeParts, FraudAlarm, FraudLog, FraudWatch};
use ande_l1::{L1Client, watch_proposals};
use ande_rpc::{AttestationSource, Draining};
use ande_util::failpoint::corrupts;

use super::{Node, chain::ChainServices, services::Services};
use crate::error::NodeError;

/// Starts the watchers and the attester, if the chain has a bridge. Returns the fraud alarm of such a
/// chain, and the attester if the node has its key.
///
/// # Errors
/// The database fails.
pub(super) async fn start(
    node: &Node,
    chain: &ChainServices,
    client: &L1Client,
    posted: PostedData,
    draining: Draining,
    is_voter: bool,
    services: &mut Services,
) -> Result<(Option<FraudAlarm>, Option<Arc<dyn AttestationSource>>), NodeError> {
    let Node { config, store, l1, metrics, stop, .. } = node;
    // The findings of an earlier run also pin a node whose chain has no bridge.
    let findings = FraudLog::new(&config.data_dir, node.era);
    let alarm = FraudAlarm::new(findings, draining, node.freeze.clone(), metrics.clone());
    let evm = chain.execution.reader();
    if evm.as_ref().is_none_or(|evm| evm.bridge().is_none()) {
        let watch = watch_proposals(client.clone(), config.l1.consensus, metrics.clone());
        services.spawn_until_stop("proposal watch", watch);
    }
    let Some(evm) = evm else { return Ok((None, None)) };
    let parts = BridgeParts {
        store: store.clone(),
        era: node.era,
        evm,
        l1: l1.clone(),
        alarm: alarm.clone(),
        progress: node.bridge.clone(),
        metrics: metrics.clone(),
    };
    let Some(watch) = FraudWatch::new(parts.clone(), store.forced_start().await?) else {
        return Ok((None, None));
    };
    // A test's forging validator must not stop at its own forgery.
    if !corrupts("forced-as-messages") {
        services.spawn_steady("bridge watch", watch.run(stop.clone()));
    }
    if is_voter {
        let watch = AttesterWatch::new(config.l1.chain_id, parts.clone());
        services.spawn_steady("attester watch", watch.run(stop.clone()));
    }
    let Some(key) = node.keys.attester.clone() else { return Ok((Some(alarm), None)) };
    let attester = Arc::new(Attester::new(parts, key, client, chain.chain.forced_fault()));
    services.spawn_steady("attester", attester.clone().run(posted, stop.clone()));
    Ok((Some(alarm), Some(attester)))
}
