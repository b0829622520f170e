//! Checks for L1 problems that show only at a large batch or during a restore.

use alloy::primitives::Address;
use ande_config::NodeConfig;
use ande_l1::{BlobSource, L1Client, SIZE_LIMIT_REMEDY};

use super::finding::Findings;

/// Checks the blob sources and, if the node posts batches, the size limits and the posting account.
pub(super) async fn check(config: &NodeConfig, poster: Option<Address>, findings: &mut Findings) {
    let l1 = &config.l1;
    let Ok(client) = L1Client::new(&l1.rpc_urls, l1.chain_id, l1.timeout) else { return };
    if let Ok(blobs) = BlobSource::new(client.clone(), config.beacon_urls.clone(), l1.timeout)
        && blobs.has_only_archives().await
    {
        findings.warning(
            "beacon-genesis",
            "no entry of l1.beacon_urls serves eth/v1/beacon/genesis, so no blobs can be read",
            "list a beacon node, which may be pruned, beside the blob archive",
        );
    }
    let Some(poster) = poster.filter(|_| config.batcher.enabled) else { return };
    let limits = client.probe_size_limits(config.batcher.max_request_bytes()).await;
    for limit in &limits {
        if limits.len() == l1.rpc_urls.len() {
            findings.fault("l1-size-limit", limit.to_string(), SIZE_LIMIT_REMEDY);
        } else {
            findings.warning("l1-size-limit", limit.to_string(), SIZE_LIMIT_REMEDY);
        }
    }
    if client.code(poster).await.is_ok_and(|code| !code.is_empty()) {
        findings.fault(
            "poster-delegated",
            format!(
                "the batch poster {poster} has an EIP-7702 delegation: the coordinator rejects its \
                 calldata batches, and L1 mempools keep only one of its transactions"
            ),
            "clear the delegation, or set keys.poster to a key without one",
        );
    }
}
