//! Diagnoses a chain that has not launched yet.

use ande_l1::LaunchProgress;
use eyre::Result;

use super::{Cause, Diagnosis};
use crate::deployment::ChainArgs;

pub(super) fn not_launched(progress: LaunchProgress) -> Diagnosis {
    let reason = format!("not launched: {progress}; {}", progress.remedy());
    Diagnosis::before_blocks(Cause::NotLaunched, reason)
}

/// Reads the progress from the contract, for when no node runs. Returns `None` after the launch.
pub(super) async fn read_progress(chain: &ChainArgs) -> Result<Option<LaunchProgress>> {
    let consensus = chain.open().await?.consensus;
    // A halted contract is not launched either, but it is in a later era.
    if consensus.launched().call().await? || consensus.era().call().await? > 0 {
        return Ok(None);
    }
    Ok(Some(LaunchProgress {
        registered: consensus.getActiveValidatorsCount().call().await?.saturating_to(),
        needed: consensus.config().call().await?.minValidators.into(),
        sent: false,
    }))
}
