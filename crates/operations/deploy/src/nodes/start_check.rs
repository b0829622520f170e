//! Predicts from L1 and from its stored data whether a node would start with a configuration.

use alloy::primitives::Address;
use ande_client::text::note;
use ande_config::NodeConfig;
use ande_l1::{DeploymentError, Timing, check_timing};
use ande_membership::chain_identity;
use ande_preflight::{PreflightError, check_chain_identity, check_slashing_protection};
use ande_primitives::with_causes;
use ande_store::ChainReader;
use eyre::{Result, WrapErr as _, bail};

/// Runs the node's start-up checks of L1. Problems with which a node still starts are only noted.
///
/// # Errors
/// A node with this configuration would not start.
pub async fn check_node_starts(config: &NodeConfig) -> Result<()> {
    match start_problem(config).await? {
        Some(StartProblem::Fatal(reason)) => {
            bail!("the node would not start with these contracts: {reason}; run `ande doctor`")
        }
        Some(StartProblem::Tolerated(reason)) => {
            note(&format!("{reason}; run `ande doctor`"));
        }
        None => {}
    }
    Ok(())
}

/// Checks the files that an earlier node has left in the directory of a new one. `validator` is
/// the address of the new node's validator key.
pub(super) async fn check_stored_data(
    config: &NodeConfig,
    validator: Option<Address>,
) -> Result<()> {
    let checked = async {
        let validator = validator.filter(|_| config.keys.guard.exists());
        validator.map(|key| check_slashing_protection(config, key)).transpose()?;
        if let Some(chain) = ChainReader::find(&config.data_dir).await? {
            let configured = chain_identity(config, ande_config::genesis_hash(config)?);
            check_chain_identity(config, *chain.identity(), configured)?;
        }
        eyre::Ok(())
    };
    checked.await.wrap_err("a node would not start in this directory; choose another --dir")
}

/// A failed start-up check of L1, with its reason.
pub(super) enum StartProblem {
    /// The node does not start.
    Fatal(String),
    /// The node logs a warning and starts.
    Tolerated(String),
}

/// Runs the node's start-up checks of L1, and returns the first problem.
///
/// # Errors
/// The genesis cannot be read.
pub(super) async fn start_problem(config: &NodeConfig) -> Result<Option<StartProblem>> {
    let genesis = ande_config::genesis_hash(config)?;
    let Err(error) = ande_preflight::check_settlement(config, genesis).await else {
        return Ok(None);
    };
    let starts = match &error {
        PreflightError::UnsafeContract(_)
        | PreflightError::Deployment(
            DeploymentError::HaltTooSoon { .. }
            | DeploymentError::NoFinalBlock(_)
            | DeploymentError::NoBlobs,
        ) => true,
        // A node rejects only timing that no L1 could meet.
        PreflightError::Timing(_) => {
            let reader = ande_l1::L1Reader::connect(config.l1.clone())?;
            let contract = reader.check_deployment(config.chain.l2_chain_id, genesis).await?;
            let at_best = Timing::at_best(
                config.chain.block_time,
                config.batcher.interval,
                config.l1.poll_interval,
            );
            check_timing(contract.rules.epoch_length(), &at_best).is_ok()
        }
        _ => false,
    };
    let reason = with_causes(&error);
    Ok(Some(if starts { StartProblem::Tolerated(reason) } else { StartProblem::Fatal(reason) }))
}
