//! Shared by the commands that send transactions: the paying account, the result, and polling.

use std::time::{Duration, Instant};

use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::{
    client::{BridgeClient, Endpoints},
    payer::Payer,
};
use crate::{
    output::{BadNews, Output},
    sender::{SendMode, Sender, Step, describe},
};

/// The polling interval is the time waited so far divided by this, within the bounds below.
const POLL_DIVISOR: u32 = 30;
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of consecutive failed polls.
const MAX_FAILED_POLLS: usize = 30;

/// The paying account and the endpoints to send to.
#[derive(Debug, Args)]
pub(super) struct SendArgs {
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    /// Wait until the funds arrive on the other chain; exit with code 3 if not all of them do
    #[arg(long, conflicts_with = "unsent")]
    pub(super) wait: bool,
    #[command(flatten)]
    pub(super) endpoints: Endpoints,
}

impl SendArgs {
    /// Connects to both chains and reads the paying key.
    pub(super) async fn open(&self) -> Result<(BridgeClient, Sender)> {
        let sender = self.mode.sender(|| self.payer.key())?;
        Ok((self.endpoints.open_to_send().await?, sender))
    }
}

/// The transactions sent and the status of the message.
#[derive(Debug, Default, Serialize)]
pub(super) struct Done {
    steps: Vec<Step>,
    pub(super) number: Option<u64>,
    pub(super) state: String,
    /// Set when `--wait` ended before the full amount arrived.
    #[serde(skip)]
    pub(super) is_short: bool,
}

impl Done {
    pub(super) async fn show(mut self, sender: Sender, what: &str, output: Output) -> Result<()> {
        self.steps = sender.finish().await?;
        let state = self.number.map(|number| format!("{what} {number}: {}\n", self.state));
        output.show(&self, |_| describe(&self.steps) + &state.unwrap_or_default())?;
        if self.is_short { Err(BadNews.into()) } else { Ok(()) }
    }
}

/// Polls a message after a pause. Tolerates a short outage and a node that is a block behind.
pub(crate) async fn poll_again<T>(since: Instant, look: impl AsyncFn() -> Result<T>) -> Result<T> {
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
