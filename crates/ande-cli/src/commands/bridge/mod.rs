//! `ande bridge`: ether between the settlement chain and the rollup.

mod claim;
mod ends;
mod genesis;
mod sender;
mod status;
mod transfer;

use clap::{Args, Subcommand};
use eyre::Result;

use self::{claim::ClaimArgs, genesis::GenesisArgs, status::StatusArgs, transfer::TransferArgs};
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
    /// What the bridge holds and allows, or how far a message is
    #[command(
        after_help = "Examples:\n  ande bridge status\n  ande bridge status --withdrawal 0 --json"
    )]
    Status(StatusArgs),
    /// Send ether to the rollup; the fee of the queue comes on top
    #[command(after_help = "Examples:\n  ande bridge deposit 1.5 --key my.key --wait")]
    Deposit(TransferArgs),
    /// Send ether to the settlement chain, where it is claimed after the delay
    #[command(after_help = "Examples:\n  ande bridge withdraw 0.5 --key my.key --dry-run")]
    Withdraw(TransferArgs),
    /// Do what a message of the rollup needs next: record its root, claim it, collect what a day's limit left
    #[command(after_help = "Examples:\n  ande bridge claim 0 --key my.key --wait")]
    Claim(ClaimArgs),
    /// Write the genesis file of a new chain with the gate in it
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
