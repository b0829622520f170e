//! Predicts from L1 whether a node would start with a configuration.

use ande_client::text::note;
use ande_config::NodeConfig;
use ande_l1::{DeploymentError, Timing, check_timing};
use ande_preflight::PreflightError;
use ande_primitives::with_causes;
use eyre::{Result, bail};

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
