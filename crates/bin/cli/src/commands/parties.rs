//! What the commands of the owner, the validators and the attesters share: the sending account, the
//! chain's admin, and the output of a command that sends.

use alloy::primitives::Address;
use ande_client::{
    deployment::Deployment,
    proposal::Administered,
    sender::{Sender, Step},
    text::note,
};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{
    commands::bridge::payer::Payer,
    deployment::ChainArgs,
    output::Output,
    sender::{SendMode, describe},
};

/// The account that sends a command's transactions.
#[derive(Debug, Args)]
pub(crate) struct Account {
    #[command(flatten)]
    pub(crate) payer: Payer,
    #[command(flatten)]
    pub(crate) mode: SendMode,
}

impl Account {
    /// Reads the key, unless `--from` names the account.
    pub(crate) fn sender(&self) -> Result<Sender> {
        self.mode.sender(|| self.payer.key())
    }
}

/// Connects to the consensus contract, and to the chain's admin.
///
/// # Errors
/// Neither the consensus contract nor the bridge that the chain's genesis names has an admin.
pub(crate) async fn open_admin(chain: &ChainArgs) -> Result<(Deployment, Administered)> {
    let (bridge, deployment) = (bridge_address(chain)?, chain.open().await?);
    let consensus = &deployment.consensus;
    let contracts = Administered::open(consensus.provider(), *consensus.address(), bridge).await?;
    Ok((deployment, contracts))
}

/// Returns the admin, for a command that only decodes calls with it and also works without it.
pub(super) async fn find_admin(chain: &ChainArgs, deployment: &Deployment) -> Option<Administered> {
    let (l1, consensus) = (deployment.consensus.provider(), *deployment.consensus.address());
    let find = async || Administered::find(l1, consensus, bridge_address(chain)?).await;
    find().await.unwrap_or_else(|error| {
        note(&format!("calls to the admin and the bridge are shown as calldata: {error:#}"));
        None
    })
}

fn bridge_address(chain: &ChainArgs) -> Result<Option<Address>> {
    Ok(chain.genesis()?.and_then(|genesis| genesis.bridge()).map(|link| link.bridge))
}

/// Shows the steps of a command and its summary, or `outcome` as JSON.
pub(super) fn show_steps(
    outcome: &impl Serialize,
    steps: &[Step],
    summary: &str,
    output: Output,
) -> Result<()> {
    if !output.json && steps.iter().any(|step| step.transaction.is_none()) {
        // Standard output holds only the `cast` commands, so that a shell can run it.
        note(summary);
        return output.text(&describe(steps));
    }
    output.show(outcome, |_| format!("{}{summary}\n", describe(steps)))
}
