//! `ande bridge`: moves ether and tokens between L1 and the rollup.

mod end;
mod endpoints;
mod exit;
mod exit_recipient;
mod genesis;
mod pairs;
pub(crate) mod payer;
mod sending;
mod status;
mod strike;

use clap::{Args, Subcommand};
use eyre::Result;

use self::{
    end::EndArgs,
    exit::ExitArgs,
    exit_recipient::ExitRecipientArgs,
    genesis::GenesisArgs,
    pairs::{AddTokenArgs, TokensArgs},
    sending::{ClaimArgs, RecordArgs, TransferArgs},
    status::StatusArgs,
    strike::{GuardianArgs, StrikeArgs},
};
use crate::output::Output;

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande bridge status --node https://rollup.example --l1-rpc https://ethereum.example\n  \
    ande bridge deposit 1.5 --network network.json --key my.key --wait\n  \
    ande bridge withdraw 0.5 --network network.json --key my.key\n  \
    ande bridge claim 0 --network network.json --key my.key --wait")]
pub(crate) struct BridgeArgs {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the bridge's balance, caps, strike and open proposal, or the status of one deposit or
    /// withdrawal
    #[command(after_help = "Examples:\n  ande bridge status\n  \
        ande bridge status --deposit 0x5c50...\n  \
        ande bridge status --withdrawal 0 --json")]
    Status(StatusArgs),
    /// Deposit ether or a token from L1 to the rollup; you also pay the forced inclusion fee
    #[command(after_help = "Examples:\n  ande bridge deposit 1.5 --key my.key --wait\n  \
        ande bridge deposit 100 --token 0xdAC1... --key my.key")]
    Deposit(TransferArgs),
    /// Withdraw ether or a token to L1, where it can be claimed after the withdrawal delay
    #[command(after_help = "Examples:\n  ande bridge withdraw 0.5 --key my.key --dry-run\n  \
        ande bridge withdraw 40 --token 0xdAC1... --key my.key --wait")]
    Withdraw(TransferArgs),
    /// Perform a withdrawal's next step on L1: record its root or claim it. On an older bridge,
    /// also collect the amount that its daily limit withheld
    #[command(after_help = "Examples:\n  ande bridge claim 0 --key my.key --wait")]
    Claim(ClaimArgs),
    /// Create a token's pair of contracts on L1 and the rollup, or finish an incomplete pair
    #[command(
        after_help = "Examples:\n  ande bridge add-token 0xdAC1... --key my.key",
        mut_arg("wait", |wait| wait.hide(true))
    )]
    AddToken(AddTokenArgs),
    /// List the tokens that have a pair, with their balances and deposit caps
    #[command(after_help = "Examples:\n  ande bridge tokens\n  \
        ande bridge tokens --token 0xdAC1... --account 0x7099... --json")]
    Tokens(TokensArgs),
    /// Record a settled batch's roots on L1, if the validators do not
    #[command(mut_arg("wait", |wait| wait.hide(true)))]
    Record(RecordArgs),
    /// Stop records and deposits, and remove the records that are not ready; only for the guardian
    Strike(StrikeArgs),
    /// Lift the strike, so that records and deposits resume; only for the guardian
    #[command(after_help = "Anyone can then record the removed roots again, including a forged \
        root that the attesters have signed. First replace such attesters with `ande owner \
        replace-attesters`.\n\n\
        Examples:\n  \
        ande bridge lift --config node.toml --key guardian.key\n  \
        ande bridge lift --network network.json --l1-rpc https://ethereum.example --from 0x5aFE... --safe-batch lift.json")]
    Lift(GuardianArgs),
    /// End the bridge of a dead chain permanently, so that holders can exit
    End(EndArgs),
    /// Withdraw all funds of an account from an ended bridge, by Merkle proof
    Exit(ExitArgs),
    /// Show or name the L1 account that receives an account's funds if the bridge ends
    ExitRecipient(ExitRecipientArgs),
    /// Add the bridge's gate contract and fees to the genesis file of a new chain
    #[command(after_help = "Examples:\n  \
        ande bridge genesis plain.json --bridge 0xDc64... --l1-chain-id 1 --out genesis.json\n  \
        ande bridge genesis plain.json --bridge 0xDc64... --l1-chain-id 1 --fees free --out genesis.json")]
    Genesis(GenesisArgs),
}

impl BridgeArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self.command {
            Command::Status(args) => args.run(output).await,
            Command::Deposit(args) => args.deposit(output).await,
            Command::Withdraw(args) => args.withdraw(output).await,
            Command::Claim(args) => args.run(output).await,
            Command::AddToken(args) => args.run(output).await,
            Command::Tokens(args) => args.run(output).await,
            Command::Record(args) => args.run(output).await,
            Command::Strike(args) => args.run(output).await,
            Command::Lift(args) => args.lift(output).await,
            Command::End(args) => args.run(output).await,
            Command::Exit(args) => args.run(output).await,
            Command::ExitRecipient(args) => args.run(output).await,
            Command::Genesis(args) => args.run(output),
        }
    }
}
