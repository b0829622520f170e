//! Shared by the commands that send transactions: the paying account, the result, and polling.

use std::time::{Duration, Instant};

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, Bytes},
    providers::DynProvider,
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use clap::Args;
use eyre::Result;
use serde::Serialize;
use url::Url;

use super::{
    client::{BridgeClient, Endpoints},
    payer::Payer,
};
use crate::{
    output::{BadNews, Output},
    send::{Step, describe, quoted, send_for_receipt},
};

/// The polling interval is the time waited so far divided by this, within the bounds below.
const POLL_DIVISOR: u32 = 30;
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of consecutive failed polls.
const MAX_FAILED_POLLS: usize = 30;

/// The paying account and the endpoints to send to.
#[derive(Debug, Args)]
pub(super) struct Sender {
    #[command(flatten)]
    payer: Payer,
    /// Print the transactions as `cast` commands instead of sending them
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Wait until the funds arrive on the other chain; exit with code 3 if not all of them do
    #[arg(long, conflicts_with = "dry_run")]
    pub(super) wait: bool,
    #[command(flatten)]
    pub(super) endpoints: Endpoints,
}

impl Sender {
    /// Connects to both chains and reads the paying key.
    pub(super) async fn open(&self) -> Result<(BridgeClient, Option<PrivateKeySigner>)> {
        let key = self.payer.key(self.dry_run)?;
        Ok((self.endpoints.open().await?, key))
    }

    /// Sends a call and appends it to `steps`. A dry run only appends it, and has no receipt.
    pub(super) async fn step(
        &self,
        call: RawCallBuilder<&DynProvider>,
        key: Option<&PrivateKeySigner>,
        cast: String,
        steps: &mut Vec<Step>,
    ) -> Result<Option<TransactionReceipt>> {
        let Some(key) = key.filter(|_| !self.dry_run) else {
            steps.push(Step::planned(cast));
            return Ok(None);
        };
        let receipt = send_for_receipt(call, key).await?;
        steps.push(Step::done(&cast, &receipt));
        Ok(Some(receipt))
    }
}

/// Formats the `cast send` command for encoded calldata.
pub(crate) fn cast_raw(to: Address, input: &Bytes, url: &Url) -> String {
    format!("cast send {to} {input} --rpc-url {}", quoted(url.as_str()))
}

/// The transactions sent and the status of the message.
#[derive(Debug, Default, Serialize)]
pub(super) struct Done {
    pub(super) steps: Vec<Step>,
    pub(super) number: Option<u64>,
    pub(super) state: String,
    /// Set when `--wait` ended before the full amount arrived.
    #[serde(skip)]
    pub(super) is_short: bool,
}

impl Done {
    pub(super) fn show(&self, what: &str, output: Output) -> Result<()> {
        let state = self.number.map(|number| format!("{what} {number}: {}\n", self.state));
        output.show(self, |_| describe(&self.steps) + &state.unwrap_or_default())?;
        if self.is_short { Err(BadNews.into()) } else { Ok(()) }
    }
}

/// Polls a message after a pause. Tolerates a short outage and a node that is a block behind.
pub(super) async fn poll_again<T>(since: Instant, look: impl AsyncFn() -> Result<T>) -> Result<T> {
    let mut failed = 0;
    loop {
        tokio::time::sleep(
            (since.elapsed() / POLL_DIVISOR).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL),
        )
        .await;
        match look().await {
            Err(_) if failed < MAX_FAILED_POLLS => failed += 1,
            found => return found,
        }
    }
}
