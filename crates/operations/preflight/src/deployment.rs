//! Checks the contracts on L1 against the node's configuration.

use std::time::Duration;

use alloy_primitives::B256;
use ande_config::{Genesis, NodeConfig};
use ande_l1::{
    ContractConfig, DeploymentError, L1Client, L1Error, L1Reader, Timing, can_stage, check_timing,
    read_tip, unless_refused,
};
use ande_primitives::{Height, with_causes};
use ande_store::ChainReader;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{error::PreflightError, fees, risks};

/// Delay between attempts while L1 is unreachable.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// After this many attempts, a node with stored validator sets logs that it continues with them,
/// and retries less often.
const ATTEMPTS_WITH_SETS: u32 = 2;
const RETRY_DELAY_WITH_SETS: Duration = Duration::from_secs(30);

/// Runs a node's start-up checks of L1 once: the chain id, the contracts and the timing.
///
/// # Errors
/// The first check that fails.
pub async fn check_settlement(
    config: &NodeConfig,
    genesis_hash: B256,
) -> Result<(), PreflightError> {
    let mut reader =
        L1Reader::connect(config.l1.clone())?.with_bridge(Genesis::read(config)?.bridge());
    // The user who runs the tool may lack permission to read the data directory.
    let chain = ChainReader::find(&config.data_dir).await.ok().flatten();
    let mut has_data = false;
    if let Some(chain) = &chain {
        reader = reader.beside(chain).await?;
        has_data = chain.last_set().await?.is_some();
    }
    verify_once(&reader, config, genesis_hash, has_data).await?
}

/// Rejects a wrong L1, wrong contracts, and timing that would stall the chain at every epoch on any
/// L1.
///
/// While L1 is unreachable, a new node waits for it, and a node with stored validator sets
/// continues with them. For such a node, `read_to` is the last L1 block that it has read. Endpoints
/// that have not reached that block may not know the contracts yet.
///
/// # Errors
/// The deployment is wrong.
pub async fn verify_deployment(
    reader: &L1Reader,
    config: &NodeConfig,
    read_to: Option<u64>,
    genesis_hash: B256,
    stop: &CancellationToken,
) -> Result<(), PreflightError> {
    let (mut attempt, mut was_behind) = (0u32, false);
    loop {
        attempt = attempt.saturating_add(1);
        let mut pause = RETRY_DELAY;
        match verify_once(reader, config, genesis_hash, read_to.is_some()).await {
            Ok(fits) => {
                // L1 may be slow or fail to finalize for a while. That must not keep validators
                // from starting.
                if let Err(error) = fits {
                    let error = with_causes(&error);
                    warn!(%error, "the settings do not match the current state of L1");
                }
                return Ok(());
            }
            Err(PreflightError::Deployment(DeploymentError::L1(error))) if error.is_transient() => {
                warn!(attempt, %error, "L1 cannot be reached");
                if read_to.is_some() && attempt >= ATTEMPTS_WITH_SETS {
                    warn!("continuing with the stored validator sets until L1 can be read");
                    // Without a last block to compare with, endpoints that sync from scratch look
                    // like a wrong chain.
                    if read_to == Some(0) {
                        return Ok(());
                    }
                    pause = RETRY_DELAY_WITH_SETS;
                }
            }
            Err(error) => {
                let Some(read_to) = read_to else { return Err(error) };
                let latest = reader.client().by_majority().latest_block().await;
                let is_behind = !latest.is_ok_and(|latest| latest.number >= read_to);
                // The endpoints may have caught up only after the check failed.
                if !is_behind && !was_behind {
                    return Err(error);
                }
                if !was_behind {
                    let error = with_causes(&error);
                    warn!(
                        error,
                        read_to,
                        "the L1 endpoints are behind; continuing with the stored validator sets"
                    );
                }
                was_behind = is_behind;
            }
        }
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = tokio::time::sleep(pause) => {}
        }
    }
}

/// Runs the checks once. The inner result says whether the settings match the current state of L1.
/// `has_data` says that the node has run with these contracts before.
///
/// # Errors
/// The first failure that does not depend on the current state of L1.
async fn verify_once(
    reader: &L1Reader,
    config: &NodeConfig,
    genesis_hash: B256,
    has_data: bool,
) -> Result<Result<(), PreflightError>, PreflightError> {
    let contract = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    let client = reader.client().by_majority();
    check_staging(&client, config).await?;
    let missing = missing(reader, config).await.map_err(DeploymentError::L1)?;
    // The remaining checks concern only validators.
    if config.keys.validator.is_none() {
        return Ok(missing.map_or(Ok(()), |missing| Err(missing.into())));
    }
    let risk = match check_risks(reader, config, has_data).await? {
        None => fees::contract_warning(&client, config).await.map_err(DeploymentError::L1)?,
        risk => risk,
    };
    let at_best = timing_at_best(config);
    let timing =
        at_best.measured(&client, config.l1.finality).await.map_err(DeploymentError::L1)?;
    let epoch_blocks = contract.rules.epoch_length();
    check_timing(epoch_blocks, &at_best)?;
    info!(
        consensus = %config.l1.consensus,
        coordinator = %config.l1.coordinator,
        epoch_blocks,
        l1_block_ms = timing.l1_block_time.as_millis() as u64,
        l1_final_depth = timing.l1_final_depth,
        "deployment checked"
    );
    Ok(match missing {
        Some(missing) => Err(missing.into()),
        None => check_timing(epoch_blocks, &timing)
            .map_err(PreflightError::from)
            .and_then(|()| Ok(check_pauses(config, contract.halt_timeout)?))
            .and_then(|()| risk.map_or(Ok(()), |risk| Err(PreflightError::UnsafeContract(risk)))),
    })
}

/// Repeats the checks that depend on the block time and on the settings of batches.
pub(crate) async fn check_pace(
    reader: &L1Reader,
    config: &NodeConfig,
    contract: &ContractConfig,
) -> Result<(), PreflightError> {
    let client = reader.client().by_majority();
    check_staging(&client, config).await?;
    missing(reader, config).await.map_err(DeploymentError::L1)?.map_or(Ok(()), Err)?;
    let timing = timing_at_best(config).measured(&client, config.l1.finality).await;
    check_timing(contract.rules.epoch_length(), &timing.map_err(DeploymentError::L1)?)?;
    Ok(check_pauses(config, contract.halt_timeout)?)
}

const fn timing_at_best(config: &NodeConfig) -> Timing {
    Timing::at_best(config.chain.block_time, config.batcher.interval, config.l1.poll_interval)
}

/// Without staging, validators would certify blocks that nobody can post.
async fn check_staging(client: &L1Client, config: &NodeConfig) -> Result<(), DeploymentError> {
    if config.batcher.needs_staging()
        && !can_stage(client, config.l1.consensus).await.map_err(DeploymentError::L1)?
    {
        return Err(DeploymentError::NoStaging);
    }
    Ok(())
}

/// Rejects the [risks] of a new chain. A chain is new if this node has no data of it and the
/// contract has no batch. For any other chain, returns the risk of the contract; the risks of the
/// configuration are among its [remarks](crate::remarks()).
///
/// # Errors
/// [`PreflightError::UnsafeSettings`], or L1 cannot be read.
pub(crate) async fn check_risks(
    reader: &L1Reader,
    config: &NodeConfig,
    has_data: bool,
) -> Result<Option<String>, PreflightError> {
    let client = reader.client().by_majority();
    let contract_risk = risks::contract_risk(&client, config).await.map_err(DeploymentError::L1)?;
    if has_data {
        return Ok(contract_risk);
    }
    let mut all = risks::config_risks(config);
    all.extend(contract_risk.clone());
    if all.is_empty() {
        return Ok(None);
    }
    let latest = client.latest_block().await.map_err(DeploymentError::L1)?;
    let tip = read_tip(&client, config.l1.coordinator, latest.hash).await;
    match tip.map_err(DeploymentError::L1)?.end_height {
        Height(0) => Err(PreflightError::UnsafeSettings(all)),
        _ => Ok(contract_risk),
    }
}

/// Returns a feature that the settings need and L1 lacks: final blocks or blobs.
async fn missing(
    reader: &L1Reader,
    config: &NodeConfig,
) -> Result<Option<DeploymentError>, L1Error> {
    let client = reader.client().by_majority();
    let tag = config.l1.finality.tag(0);
    if unless_refused(client.block(tag).await)?.flatten().is_none() {
        return Ok(Some(DeploymentError::NoFinalBlock(tag)));
    }
    let needs_blobs = config.batcher.needs_blobs();
    let missing = needs_blobs && unless_refused(client.blob_base_fee().await)?.is_none();
    Ok(missing.then_some(DeploymentError::NoBlobs))
}

/// Checks that batches come often enough that one lost batch does not let anybody halt the chain.
fn check_pauses(config: &NodeConfig, halt_timeout: Duration) -> Result<(), DeploymentError> {
    let batcher = &config.batcher;
    let unpaid_ms = match Genesis::read(config) {
        Ok(Genesis::Evm(genesis, _)) => {
            genesis.fees().enabled().map(|(_, it)| it.idle_interval_ms).max()
        }
        _ => None,
    };
    let unpaid = Duration::from_millis(unpaid_ms.unwrap_or_default());
    let pause = batcher.idle_interval.unwrap_or(batcher.interval).max(unpaid)
        + config.chain.heartbeat
        + batcher.takeover;
    let (pause_secs, halt_secs) = (pause.as_secs(), halt_timeout.as_secs());
    if pause > halt_timeout / 2 {
        return Err(DeploymentError::HaltTooSoon { pause_secs, halt_secs });
    }
    Ok(())
}
