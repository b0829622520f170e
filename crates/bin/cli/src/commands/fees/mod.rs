//! `ande fees`: shows the fees and the accounts of a chain, and manages its fee fund.

mod fund;
mod screen;

use ande_ops::nodes::ask_fees;
use clap::Args;
use eyre::{Result, ensure};

use self::fund::FundCommand;
pub(super) use self::screen::{ether, gwei, validator_lines};
use crate::{deployment::ChainArgs, nodes::NodeArgs, output::Output};

#[derive(Debug, Args)]
#[command(
    after_help = "Without a command, shows the fee floor, L1 prices, the fee fund, and each \
    validator's income, spending and days of runway. Only a validator's own node knows its tips \
    and its posting account, so these are unknown if that node does not respond. With --json, the \
    output has the form of ande_getFees.\n\n\
    Examples:\n  \
    ande fees --config node.toml\n  \
    ande fees --node https://rollup.example --json"
)]
pub(crate) struct FeesArgs {
    #[command(flatten)]
    nodes: NodeArgs,
    #[command(subcommand)]
    command: Option<FundCommand>,
}

impl FeesArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        if let Some(command) = self.command {
            ensure!(!self.nodes.are_named(), "put --node after the command's name");
            return command.run(chain, output).await;
        }
        let fees = ask_fees(&self.nodes.ask_validators(chain).await?).await?;
        output.show(&fees, screen::screen)
    }
}
