//! `ande validator show`: a validator's registration, and its figures of rule F14.

use alloy::primitives::Address;
use ande_client::{send::refused, text::note};
use ande_rpc::ValidatorFees;
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{
    commands::fees::validator_lines,
    deployment::ChainArgs,
    nodes::{NodeArgs, ask_fees},
    output::Output,
    validators::{RegisteredValidator, find},
};

#[derive(Debug, Args)]
#[command(after_help = "Example:\n  ande validator show 3 --config node.toml")]
pub(crate) struct ShowArgs {
    /// Validator ID, or the address of its signer or owner
    who: String,
    #[command(flatten)]
    nodes: NodeArgs,
}

#[derive(Debug, Serialize)]
struct Shown {
    #[serde(flatten)]
    registered: RegisteredValidator,
    /// `None` unless a rollup node returned the figures.
    fees: Option<ValidatorFees>,
}

impl ShowArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let id = find(&deployment, &self.who).await?;
        let view = deployment.consensus.getValidator(id).call().await.map_err(refused)?;
        let fees = self.fees(chain, view.signer).await.unwrap_or_else(|error| {
            note(&format!("cannot show the validator's income and spending: {error:#}"));
            None
        });
        output.show(&Shown { registered: RegisteredValidator::of(&view), fees }, |shown| {
            shown.registered.lines() + &shown.fees.as_ref().map(validator_lines).unwrap_or_default()
        })
    }

    async fn fees(&self, chain: &ChainArgs, signer: Address) -> Result<Option<ValidatorFees>> {
        if !self.nodes.are_named() && chain.node()?.is_none() {
            return Ok(None);
        }
        let fees = ask_fees(&self.nodes.ask_validators(chain).await?).await?;
        Ok(fees.validators.into_iter().find(|validator| validator.signer == signer))
    }
}
