//! `ande bridge exit-recipient`.

use alloy::primitives::{Address, Bytes};
use ande_client::{address::parse_address, sender::Step};
use clap::Args;
use eyre::{ContextCompat as _, Result};
use serde::Serialize;

use super::{endpoints::Endpoints, payer::Payer};
use crate::{
    output::Output,
    sender::{SendMode, describe},
};

#[derive(Debug, Args)]
#[command(after_help = "A contract on the rollup, such as a Safe, can exit from an ended bridge \
    only if it had named a recipient before the exit block. The account names it with a \
    transaction on the rollup. --dry-run prints that transaction's calldata for other wallets.\n\n\
    Examples:\n  \
    ande bridge exit-recipient 0x7099... --network network.json --from 0x5aFE... --safe-batch recipient.json\n  \
    ande bridge exit-recipient 0x7099... --network network.json --dry-run\n  \
    ande bridge exit-recipient --account 0x5aFE...")]
pub(super) struct ExitRecipientArgs {
    /// Account on L1 that can receive ether, or the zero address to name none. Without it, the
    /// command shows the current recipient
    #[arg(value_name = "ADDRESS", value_parser = parse_address)]
    recipient: Option<Address>,
    /// Show the recipient of this account [default: the account of --key]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, conflicts_with = "recipient")]
    account: Option<Address>,
    /// Name the recipient even though it rejects ether, or is a contract on the rollup only
    #[arg(long, requires = "recipient")]
    force: bool,
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    #[command(flatten)]
    endpoints: Endpoints,
}

#[derive(Debug, Serialize)]
struct Current {
    account: Address,
    recipient: Option<Address>,
}

#[derive(Debug, Serialize)]
struct Named {
    /// `None` in a dry run without an account.
    account: Option<Address>,
    recipient: Option<Address>,
    /// The contract that the account calls on the rollup.
    to: Address,
    calldata: Bytes,
    steps: Vec<Step>,
}

impl ExitRecipientArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        match self.recipient {
            Some(recipient) => self.name(recipient, output).await,
            None => self.show(output).await,
        }
    }

    async fn show(self, output: Output) -> Result<()> {
        let account = match self.account {
            Some(account) => account,
            None => self.payer.key()?.wrap_err("no account: pass --account or --key")?.address(),
        };
        let recipient = self.endpoints.open().await?.exit_recipient(account).await?;
        output.show(&Current { account, recipient }, |_| line(account, recipient))
    }

    async fn name(self, recipient: Address, output: Output) -> Result<()> {
        let sender = self.mode.sender(|| self.payer.key())?;
        let client = self.endpoints.open_to_send().await?;
        let call = client.set_exit_recipient(&sender, recipient, self.force).await?;
        let named = Named {
            account: sender.address(),
            recipient: Some(recipient).filter(|it| !it.is_zero()),
            to: call.to,
            calldata: call.input,
            steps: sender.finish().await?,
        };
        output.show(&named, |it| {
            let result = match it.account.filter(|_| self.mode.sends()) {
                Some(account) => line(account, it.recipient),
                None => format!("the wallet must call {} with the data {}\n", it.to, it.calldata),
            };
            describe(&it.steps) + &result
        })
    }
}

fn line(account: Address, recipient: Option<Address>) -> String {
    match recipient {
        Some(recipient) => format!("the exit recipient of {account} is {recipient}\n"),
        None => format!("{account} has no exit recipient\n"),
    }
}
