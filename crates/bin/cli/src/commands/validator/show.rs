//! `ande validator show`: a validator's registration, and its figures of rule F14.

use alloy::primitives::Address;
use ande_client::{
    send::refused,
    text::note,
    validators::{RegisteredValidator, find},
};
use ande_ops::nodes::ask_fees;
use ande_primitives::forks::date;
use ande_rpc::ValidatorFees;
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{
    commands::fees::validator_lines, deployment::ChainArgs, forecast::annotate, nodes::NodeArgs,
    output::Output,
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
        let mut registered = RegisteredValidator::from(&view);
        annotate(chain, &deployment, std::slice::from_mut(&mut registered)).await;
        output.show(&Shown { registered, fees }, |Shown { registered, fees }| {
            let fees = fees.as_ref().map(validator_lines).unwrap_or_default();
            lines(registered) + &fees + &registered.outlook()
        })
    }

    async fn fees(&self, chain: &ChainArgs, signer: Address) -> Result<Option<ValidatorFees>> {
        if !self.nodes.are_known(chain)? {
            return Ok(None);
        }
        let fees = ask_fees(&self.nodes.ask_validators(chain).await?).await?;
        Ok(fees.validators.into_iter().find(|validator| validator.signer == signer))
    }
}

/// Formats one line per field.
fn lines(validator: &RegisteredValidator) -> String {
    let mut rows = vec![
        ("id", validator.id.to_string()),
        ("status", validator.status.to_owned()),
        ("owner", validator.owner.to_string()),
        ("signer", validator.signer.to_string()),
        ("node", validator.node.to_string()),
        ("endpoint", validator.endpoint.clone()),
        ("stake", format!("{} tokens", validator.stake)),
        ("weight", validator.weight.clone()),
        ("joins", format!("from epoch {}", validator.join_epoch)),
    ];
    rows.extend(validator.leaving().map(|words| ("leaves", words)));
    rows.extend(validator.locked_until().map(|time| ("unlocked", date(time))));
    rows.iter().map(|(name, value)| format!("{name:10}{value}\n")).collect()
}
