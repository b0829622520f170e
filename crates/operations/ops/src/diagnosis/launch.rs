//! Diagnoses a chain that has not launched yet.

use ande_client::deployment::Deployment;
use ande_l1::LaunchProgress;
use eyre::Result;

use super::{cause::Cause, verdict::Diagnosis};

pub(super) fn not_launched(progress: LaunchProgress) -> Diagnosis {
    let reason = format!("not launched: {progress}; {}", progress.remedy());
    Diagnosis::before_blocks(Cause::NotLaunched, reason)
}

/// Reads the progress from the contract, for when no node runs. Returns `None` after the launch.
pub async fn diagnose_launch(deployment: &Deployment) -> Result<Option<Diagnosis>> {
    let consensus = &deployment.consensus;
    // A halted contract is not launched either, but it is in a later era.
    if consensus.launched().call().await? || consensus.era().call().await? > 0 {
        return Ok(None);
    }
    Ok(Some(not_launched(LaunchProgress {
        registered: consensus.getActiveValidatorsCount().call().await?.saturating_to(),
        needed: consensus.config().call().await?.minValidators.into(),
        sent: false,
    })))
}
