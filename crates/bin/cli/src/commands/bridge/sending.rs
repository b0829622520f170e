//! `ande bridge deposit`, `withdraw`, `claim` and `record`, and the flags that they share.

use alloy::primitives::Address;
use ande_bridge::client::{BridgeClient, Outcome, Transfer};
use ande_client::{
    address::parse_address,
    amount::parse_units,
    sender::{Sender, Step},
};
use ande_primitives::forks::date;
use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::{endpoints::Endpoints, payer::Payer};
use crate::{
    output::{BadNews, Output},
    sender::{SendMode, describe},
};

/// The paying account and the endpoints to send to.
#[derive(Debug, Args)]
pub(super) struct SendArgs {
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    /// Wait until the funds arrive on the other chain; exit with code 3 if not all of them do
    #[arg(long, conflicts_with = "unsent")]
    wait: bool,
    #[command(flatten)]
    endpoints: Endpoints,
}

impl SendArgs {
    /// Connects to both chains and reads the paying key.
    pub(super) async fn open(&self) -> Result<(BridgeClient, Sender)> {
        let sender = self.mode.sender(|| self.payer.key())?;
        Ok((self.endpoints.open_to_send().await?, sender))
    }
}

/// The transactions sent and the status of the message.
#[derive(Debug, Serialize)]
struct Done {
    steps: Vec<Step>,
    #[serde(flatten)]
    outcome: Outcome,
}

async fn show(outcome: Outcome, sender: Sender, what: &str, output: Output) -> Result<()> {
    let state = outcome.number.map(|number| format!("{what} {number}: {}\n", outcome.state));
    let done = Done { steps: sender.finish().await?, outcome };
    output.show(&done, |_| describe(&done.steps) + &state.unwrap_or_default())?;
    if done.outcome.is_short { Err(BadNews.into()) } else { Ok(()) }
}

#[derive(Debug, Args)]
pub(super) struct TransferArgs {
    /// Amount of ether or of whole tokens, such as 0.5
    #[arg(value_parser = check_amount)]
    amount: String,
    /// Transfer this ERC-20 token instead of ether; pass its L1 address in both directions
    #[arg(long, value_name = "L1_ADDRESS", value_parser = parse_address)]
    token: Option<Address>,
    /// Recipient on the other chain [default: the sending account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    /// Send even though the funds may be lost: the recipient cannot use them, a proposal or another
    /// change of the bridge is pending, records are overdue by more than 21 days, the rollup has
    /// left its L1 contracts, the node is not ready, or it disagrees with L1 about the token's
    /// decimals
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    send: SendArgs,
}

/// Checks the syntax of an amount. Its value depends on the token's decimals.
fn check_amount(text: &str) -> Result<String> {
    let decimals = text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
    parse_units(text, u8::try_from(decimals).unwrap_or(u8::MAX)).map(|_| text.to_owned())
}

impl TransferArgs {
    pub(super) async fn deposit(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        show(self.transfer().deposit(&client, &sender).await?, sender, "deposit", output).await
    }

    pub(super) async fn withdraw(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        show(self.transfer().withdraw(&client, &sender).await?, sender, "withdrawal", output).await
    }

    fn transfer(self) -> Transfer {
        let Self { amount, token, to, force, send } = self;
        Transfer { amount, token, to, force, wait: send.wait }
    }
}

#[derive(Debug, Args)]
pub(super) struct ClaimArgs {
    /// Number of the withdrawal or message
    number: u64,
    #[command(flatten)]
    send: SendArgs,
}

impl ClaimArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        show(
            client.claim(&sender, self.number, self.send.wait).await?,
            sender,
            "withdrawal",
            output,
        )
        .await
    }
}

#[derive(Debug, Args)]
#[command(
    after_help = "Collects the attesters' signatures and records the batch's roots on L1 at \
    your own cost. Validators normally do this. Every attester is also a node for --node.\n\n\
    Examples:\n  \
    ande bridge record --key my.key --node https://attester.example\n  \
    ande bridge record 1200 --dry-run"
)]
pub(super) struct RecordArgs {
    /// Index of the batch [default: the newest settled batch]
    batch: Option<u64>,
    #[command(flatten)]
    send: SendArgs,
}

#[derive(Debug, Serialize)]
struct Recorded {
    batch: u64,
    block: u64,
    /// The time from which the record pays; `None` in a dry run, or if a later batch covers it.
    ready_at: Option<u64>,
    steps: Vec<Step>,
}

impl RecordArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        let found = client.root_record(self.batch).await?;
        let (batch, block) = (found.batch_index, found.height);
        client.record(&sender, found).await?;
        let steps = sender.finish().await?;
        let ready_at = client.record_ready_at(batch).await?;
        output.show(&Recorded { batch, block, ready_at, steps }, |it| {
            let result = match it.ready_at {
                Some(time) => {
                    format!("batch {batch} (block {block}) is recorded, ready at {}\n", date(time))
                }
                None if it.steps.is_empty() => format!("a batch after {batch} is recorded\n"),
                None => String::new(),
            };
            describe(&it.steps) + &result
        })
    }
}
