//! `ande bridge`: moves ether between L1 and the rollup.

mod claim;
mod client;
mod deposit_withdraw;
mod genesis;
mod sender;
mod status;

use clap::{Args, Subcommand};
use eyre::Result;

use self::{
    claim::ClaimArgs, deposit_withdraw::TransferArgs, genesis::GenesisArgs, status::StatusArgs,
};
use crate::output::Output;

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande bridge status --node https://rollup.example --l1-rpc https://ethereum.example\n  \
    ande bridge deposit 1.5 --key my.key --wait\n  \
    ande bridge withdraw 0.5 --key my.key\n  \
    ande bridge claim 0 --key my.key --wait")]
pub(crate) struct BridgeArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the bridge's balance and limits, or the status of one deposit or withdrawal
    #[command(
        after_help = "Examples:\n  ande bridge status\n  ande bridge status --withdrawal 0 --json"
    )]
    Status(StatusArgs),
    /// Deposit ether from L1 to the rollup; the forced inclusion fee is added to the amount
    #[command(after_help = "Examples:\n  ande bridge deposit 1.5 --key my.key --wait")]
    Deposit(TransferArgs),
    /// Withdraw ether to L1, where it can be claimed after the withdrawal delay
    #[command(after_help = "Examples:\n  ande bridge withdraw 0.5 --key my.key --dry-run")]
    Withdraw(TransferArgs),
    /// Perform a withdrawal's next step on L1: record its root, claim it, or collect the amount
    /// that a daily limit withheld
    #[command(after_help = "Examples:\n  ande bridge claim 0 --key my.key --wait")]
    Claim(ClaimArgs),
    /// Add the bridge's gate contract to the genesis file of a new chain
    #[command(after_help = "Examples:\n  \
        ande bridge genesis plain.json --bridge 0xDc64... --l1-chain-id 1 --out genesis.json")]
    Genesis(GenesisArgs),
}

impl BridgeArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self.command {
            Command::Status(args) => args.run(output).await,
            Command::Deposit(args) => args.deposit(output).await,
            Command::Withdraw(args) => args.withdraw(output).await,
            Command::Claim(args) => args.run(output).await,
            Command::Genesis(args) => args.run(output),
        }
    }
}
