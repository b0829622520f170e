//! The settlement chain: checks of the deployment before the node takes part, then its reader.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy_primitives::B256;
use ande_l1::{
    DeploymentError, L1Client, L1Error, L1Reader, L1View, Pace, ReaderError, Timing, can_stage,
    check_timing, read_beginning, read_tip, unless_refused,
};
use ande_primitives::{Height, with_causes};
use ande_store::Store;
use tokio::{sync::watch, task::JoinHandle};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{config::NodeConfig, error::NodeError, execution::Genesis, risks};

/// Pause between attempts while the settlement chain cannot be reached.
const RETRY: Duration = Duration::from_secs(2);
/// Attempts after which a node that has validator sets says that it goes on from them, and its pause from then on.
const ATTEMPTS_WITH_SETS: u32 = 2;
const RETRY_WITH_SETS: Duration = Duration::from_secs(30);

/// What the services of a node use of the settlement chain.
pub(crate) struct Settlement {
    pub(crate) client: L1Client,
    pub(crate) pace: Pace,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) reader: JoinHandle<Result<(), ReaderError>>,
    /// Ends with what is wrong with the deployment, or with the node.
    pub(crate) check: JoinHandle<Result<(), NodeError>>,
}

impl Settlement {
    /// Checks the deployment and begins to read. A node that has validator sets has checked it before: it goes on
    /// meanwhile.
    ///
    /// # Errors
    /// What is wrong with the deployment.
    pub(crate) async fn connect(
        config: &NodeConfig,
        store: &Store,
        genesis: &Genesis,
        stop: &CancellationToken,
    ) -> Result<Self, NodeError> {
        let reader = L1Reader::connect(config.l1.clone())?.with_bridge(genesis.bridge());
        let reader = reader.remembering(store).await?;
        let genesis_hash = genesis.payload().hash();
        if let Genesis::Evm(genesis, _) = genesis
            && genesis.bridge().is_some()
            && !genesis.uncovered().is_zero()
        {
            warn!(wei = %genesis.uncovered(), "the genesis gives away ether that no deposit covers: deposit nothing of value");
        }
        let has_sets = store.last_set().await?.is_some();
        let cursor = store.l1_cursor().await?;
        let read_to = has_sets.then(|| cursor.map_or(0, |cursor| cursor.number));
        if !has_sets {
            verify(&reader, config, None, genesis_hash, stop).await?;
        }
        let check = tokio::spawn({
            let (reader, config, stop) = (reader.clone(), config.clone(), stop.clone());
            async move {
                if has_sets {
                    let verified = verify(&reader, &config, read_to, genesis_hash, &stop);
                    stop.run_until_cancelled(verified).await.transpose()?;
                }
                stop.cancelled().await;
                Ok(())
            }
        });
        if store.latest() == Height(0) {
            let client = reader.client().by_majority();
            let begins = read_beginning(&client, config.l1.coordinator, BlockId::latest()).await;
            if let Ok(Some((first, _))) = begins {
                return Err(NodeError::NeedsState { first });
            }
        }
        let (client, pace) = (reader.client().clone(), reader.pace());
        let (view, reader) = reader.spawn(store.clone(), stop.clone());
        Ok(Self { client, pace, view, reader, check })
    }
}

/// Refuses a wrong settlement chain, wrong contracts, and times that would stop the chain at every
/// epoch on any settlement chain. While the chain is unreachable a fresh node waits for it; one that has validator sets of
/// this deployment goes on with them. That one has `read_to`, the block of its last read: endpoints that have not reached
/// it may not know the contracts yet.
///
/// # Errors
/// What is wrong with the deployment.
async fn verify(
    reader: &L1Reader,
    config: &NodeConfig,
    read_to: Option<u64>,
    genesis_hash: B256,
    stop: &CancellationToken,
) -> Result<(), NodeError> {
    let (mut attempt, mut was_behind) = (0u32, false);
    loop {
        attempt = attempt.saturating_add(1);
        let mut pause = RETRY;
        match verify_once(reader, config, genesis_hash, read_to.is_some()).await {
            Ok(fits) => {
                // The settlement chain may be slow for a while, or not finalise. That is no reason to
                // keep validators away.
                if let Err(error) = fits {
                    let error = with_causes(&error);
                    warn!(%error, "the settings do not fit the settlement chain as it is now");
                }
                return Ok(());
            }
            Err(NodeError::Deployment(DeploymentError::L1(error))) if error.is_transient() => {
                warn!(attempt, %error, "the settlement chain cannot be reached");
                if read_to.is_some() && attempt >= ATTEMPTS_WITH_SETS {
                    warn!("going on with the stored validator sets; the chain will be read later");
                    // Endpoints that come back and sync anew could not be told from a wrong chain.
                    if read_to == Some(0) {
                        return Ok(());
                    }
                    pause = RETRY_WITH_SETS;
                }
            }
            Err(error) => {
                let Some(read_to) = read_to else { return Err(error) };
                let latest = reader.client().by_majority().latest_block().await;
                let is_behind = !latest.is_ok_and(|latest| latest.number >= read_to);
                // They may have caught up since the check.
                if !is_behind && !was_behind {
                    return Err(error);
                }
                if !was_behind {
                    let error = with_causes(&error);
                    warn!(
                        error,
                        read_to,
                        "the settlement endpoints are behind; going on with the stored validator sets"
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

/// Runs the checks once. Returns whether the settings match the current state of L1. `has_data` says that the node has run
/// with these contracts before.
///
/// # Errors
/// The first thing that is wrong whatever that chain does.
pub(crate) async fn verify_once(
    reader: &L1Reader,
    config: &NodeConfig,
    genesis_hash: B256,
    has_data: bool,
) -> Result<Result<(), NodeError>, NodeError> {
    let contract = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await?;
    // Blocks would be certified that nobody can post.
    let client = reader.client().by_majority();
    if config.batcher.needs_staging()
        && !can_stage(&client, config.l1.consensus).await.map_err(DeploymentError::L1)?
    {
        return Err(DeploymentError::NoStaging.into());
    }
    let missing = missing(reader, config).await.map_err(DeploymentError::L1)?;
    // How often batches come is the validators' matter.
    if config.keys.validator.is_none() {
        return Ok(missing.map_or(Ok(()), |missing| Err(missing.into())));
    }
    let risk = check_risks(reader, config, has_data).await?;
    let at_best =
        Timing::at_best(config.chain.block_time, config.batcher.interval, config.l1.poll_interval);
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
            .map_err(NodeError::from)
            .and_then(|()| Ok(check_pauses(config, contract.halt_timeout)?))
            .and_then(|()| risk.map_or(Ok(()), |risk| Err(NodeError::UnsafeContract(risk)))),
    })
}

/// Rejects the [risks] of a new chain: one of which this node has no data, and the contract no batch. For any other chain
/// it returns the risk of the contract; those of the configuration are among its [remarks](crate::remarks).
///
/// # Errors
/// [`NodeError::UnsafeSettings`], or L1 cannot be read.
pub(crate) async fn check_risks(
    reader: &L1Reader,
    config: &NodeConfig,
    has_data: bool,
) -> Result<Option<String>, NodeError> {
    let client = reader.client().by_majority();
    let of_contract = risks::of_contract(&client, config).await.map_err(DeploymentError::L1)?;
    if has_data {
        return Ok(of_contract);
    }
    let mut all = risks::of_config(config);
    all.extend(of_contract.clone());
    if all.is_empty() {
        return Ok(None);
    }
    let latest = client.latest_block().await.map_err(DeploymentError::L1)?;
    let tip = read_tip(&client, config.l1.coordinator, latest.hash).await;
    match tip.map_err(DeploymentError::L1)?.end_height {
        Height(0) => Err(NodeError::UnsafeSettings(all)),
        _ => Ok(of_contract),
    }
}

/// What the settings need and the settlement chain does not have.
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

/// One lost batch must not let anybody halt the chain.
fn check_pauses(config: &NodeConfig, halt_timeout: Duration) -> Result<(), DeploymentError> {
    let batcher = &config.batcher;
    let pause = batcher.idle_interval.unwrap_or(batcher.interval)
        + config.chain.heartbeat
        + batcher.takeover;
    let (pause_secs, halt_secs) = (pause.as_secs(), halt_timeout.as_secs());
    if pause > halt_timeout / 2 {
        return Err(DeploymentError::HaltTooSoon { pause_secs, halt_secs });
    }
    Ok(())
}
