//! `ande tx`: the status of a transaction, its signed receipts, a proof of its delay, and forced
//! inclusion.

mod args;
mod force;
mod prove;
mod receipts;
mod status;
mod verify;

use clap::{Args, Subcommand};
use eyre::Result;

use self::{
    force::ForceArgs, prove::ProveArgs, receipts::ReceiptsArgs, status::StatusArgs,
    verify::VerifyArgs,
};
use crate::output::Output;

#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true,
    after_help = "Examples:\n  \
    ande tx 0x5c50... --node http://127.0.0.1:8545\n  \
    ande tx 0x5c50... --json\n  \
    ande tx prove 0x5c50... --out proof.json --network network.json --l1-rpc https://ethereum.example\n  \
    ande tx force --proof proof.json --key my.key --network network.json --l1-rpc https://ethereum.example"
)]
pub(crate) struct TxArgs {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    status: StatusArgs,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Collect the validators' signed receipts for a pending transaction
    ///
    /// Exits with code 3 unless validators with more than a third of the stake have signed.
    #[command(after_help = "Examples:\n  \
        ande tx receipts 0x5c50... --config node.toml\n  \
        ande tx receipts 0x02f8... --direct --out receipts.json --network network.json --l1-rpc https://ethereum.example")]
    Receipts(ReceiptsArgs),
    /// Wait for a block that proves a transaction's delay, and write the proof
    #[command(after_help = "Examples:\n  \
        ande tx prove 0x5c50... --out proof.json --network network.json --l1-rpc https://ethereum.example\n  \
        ande tx prove --receipts receipts.json --out proof.json --sponsor 0x8A79... --l1-rpc http://127.0.0.1:18545")]
    Prove(ProveArgs),
    /// Verify a proof of delay against L1
    ///
    /// Needs no rollup node. Exits with code 3 if the proof is invalid.
    #[command(after_help = "Examples:\n  \
        ande tx verify proof.json --network network.json --l1-rpc https://ethereum.example --json")]
    Verify(VerifyArgs),
    /// Queue a transaction on L1 for forced inclusion
    ///
    /// With --proof the chain's sponsor contract pays the queue's fee, unless the gas to verify the
    /// proof would cost you more than that fee. Otherwise you pay it. You always pay the L1 gas.
    #[command(after_help = "Examples:\n  \
        ande tx force --proof proof.json --key my.key --wait --network network.json --l1-rpc https://ethereum.example\n  \
        ande tx force 0x02f8... --key my.key --network network.json --l1-rpc https://ethereum.example")]
    Force(Box<ForceArgs>),
}

impl TxArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self.command {
            None => self.status.run(output).await,
            Some(Command::Receipts(args)) => args.run(output).await,
            Some(Command::Prove(args)) => args.run(output).await,
            Some(Command::Verify(args)) => args.run(output).await,
            Some(Command::Force(args)) => args.run(output).await,
        }
    }
}
