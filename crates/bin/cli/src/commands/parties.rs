//! What the commands of the owner, the validators and the attesters share: the sending account, the
//! chain's bridge, and the output of a command that sends.

use alloy::primitives::Address;
use ande_client::{
    deployment::Deployment,
    proposal::BridgeContracts,
    sender::{Sender, Step},
    text::note,
};
use clap::Args;
use eyre::{ContextCompat as _, Result};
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

/// Connects to the consensus contract, and to the bridge that the chain's genesis names.
///
/// # Errors
/// The flags name no genesis, the chain has no bridge, or its bridge has no admin.
pub(crate) async fn open_bridge(chain: &ChainArgs) -> Result<(Deployment, BridgeContracts)> {
    let address = bridge_address(chain)?;
    let address =
        address.wrap_err("no bridge: pass --network or --config of a chain that has one")?;
    let deployment = chain.open().await?;
    let bridge = BridgeContracts::open(deployment.consensus.provider(), address).await?;
    Ok((deployment, bridge))
}

/// Returns the bridge, for a command that only decodes calls with it and also works without it.
pub(super) async fn find_bridge(
    chain: &ChainArgs,
    deployment: &Deployment,
) -> Option<BridgeContracts> {
    let find = async || match bridge_address(chain)? {
        Some(address) => BridgeContracts::find(deployment.consensus.provider(), address).await,
        None => Ok(None),
    };
    find().await.unwrap_or_else(|error| {
        note(&format!("calls to the bridge are shown as calldata: {error:#}"));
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
