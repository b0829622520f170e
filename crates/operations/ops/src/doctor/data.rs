//! Checks of the data directory's content, and of how the node's last run ended.

use std::path::Path;

use alloy::primitives::B256;
use ande_bridge::{AttesterHistory, FraudLog, HistoryError};
use ande_client::text::printable;
use ande_config::{ExecutorConfig, Genesis, NodeConfig};
use ande_membership::chain_identity;
use ande_primitives::Era;
use ande_store::{ChainReader, StoreError, lock_holder};
use ande_sync::{Forks, LastFailure};

use super::finding::{Findings, whole};

/// Reports a database that the node would reject, and forgeries that keep the node stopped.
pub(super) async fn stored_chain(config: &NodeConfig, genesis: B256, findings: &mut Findings) {
    match check_chain(config, genesis, findings).await {
        Ok(()) => {}
        Err(error) if error.is_permanent() => findings.fault(
            "database",
            whole(&error),
            "the node will not start with this data directory; see \
             docs/operators/backup-and-recovery.md",
        ),
        Err(error) => findings.warning(
            "database",
            whole(&error),
            "run `ande doctor` as the node's user, who must own all files in data_dir",
        ),
    }
}

async fn check_chain(
    config: &NodeConfig,
    genesis: B256,
    findings: &mut Findings,
) -> Result<(), StoreError> {
    let Some(chain) = ChainReader::find(&config.data_dir).await? else { return Ok(()) };
    let (stored, configured) = (*chain.identity(), chain_identity(config, genesis));
    if let Err(error) = ande_preflight::check_chain_identity(config, stored, configured) {
        let remedy = "correct chain.genesis, [l1] or data_dir";
        findings.fault("data-of-other-chain", whole(&error), remedy);
    }
    chain.tip().await?;
    match AttesterHistory::inspect(&chain, config.attester.as_ref()).await {
        Ok(()) => {}
        Err(HistoryError::Store(error)) => return Err(error),
        Err(error @ HistoryError::Untrusted { .. }) => findings.fault(
            "attester-history",
            whole(&error),
            "the node will not start until this is fixed",
        ),
    }
    if let Ok(Genesis::Evm(genesis, _)) = Genesis::read(config)
        && let Err(error) = Forks::check(&genesis, &chain).await
    {
        findings.fault(
            "fork-changed",
            whole(&error),
            "the node will not start until this is fixed",
        );
    }
    let era = chain.eras().await?.last().map_or(Era(0), |start| start.era);
    if let Some(finding) = FraudLog::new(&config.data_dir, era).read().lines().next() {
        findings.fault(
            "forgery",
            format!("the node accepts no more blocks: {}", printable(finding)),
            "see docs/chain-owners/bridge-incident.md",
        );
    }
    Ok(())
}

/// Reports why a node does not respond: it is still starting, or its last run failed.
pub(super) fn silent_node(config: &NodeConfig, findings: &mut Findings) {
    let dir = &config.data_dir;
    if let Some(holder) = lock_holder(dir) {
        findings.fault(
            "data-in-use",
            format!(
                "{holder} uses {}, but this node does not respond at ops.listen",
                dir.display()
            ),
            "if the node is starting, its log says what it is waiting for; otherwise stop that \
             process, or give each node its own data_dir",
        );
    }
    let Some(LastFailure { message, time }) = LastFailure::read(dir) else { return };
    let what = format!("the node's last run failed: {}", printable(&message));
    let is_newer =
        |file: &Path| file.metadata().and_then(|it| it.modified()).is_ok_and(|at| at > time);
    let has_new_genesis =
        matches!(&config.chain.executor, ExecutorConfig::Evm { genesis, .. } if is_newer(genesis));
    if is_newer(&config.file) || has_new_genesis {
        let remedy =
            "the configuration has changed since; start the node to see whether that helped";
        findings.warning("last-run", what, remedy);
    } else {
        findings.fault(
            "last-run",
            what,
            "remove the cause; a successful start clears this finding",
        );
    }
}
