//! What `deposit`, `withdraw` and `claim` share: who pays, what was sent, and waiting for a message.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    contract::RawCallBuilder, providers::DynProvider, signers::local::PrivateKeySigner,
    sol_types::SolEvent,
};
use clap::Args;
use eyre::{Result, bail};
use serde::Serialize;

use super::ends::{Endpoints, Ends};
use crate::{
    deployment::signer,
    output::{BadNews, Output},
    password::Password,
    send::{Step, describe, send_for_receipt},
};

/// Time between two looks at a message that is waited for: a part of the time waited so far, within bounds.
const LOOK_PART: u32 = 30;
const SHORTEST_LOOK: Duration = Duration::from_secs(1);
const LONGEST_LOOK: Duration = Duration::from_secs(60);
/// Looks in a row that may fail.
const FAILED_LOOKS: usize = 30;

/// Who sends, and where.
#[derive(Debug, Args)]
pub(super) struct Sender {
    /// Key file of the account that pays
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Its keystore, as `ande keys` and wallets write it
    #[arg(long, value_name = "FILE", conflicts_with = "key")]
    keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
    /// Print what would be sent, as a `cast` command, and send nothing
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Go on until it has arrived on the other chain; the exit code is 3 when some of it has not
    #[arg(long, conflicts_with = "dry_run")]
    pub(super) wait: bool,
    #[command(flatten)]
    pub(super) endpoints: Endpoints,
}

impl Sender {
    /// Both chains, and the key that pays.
    pub(super) async fn open(&self) -> Result<(Ends, Option<PrivateKeySigner>)> {
        let key = match (&self.key, &self.keystore) {
            (Some(file), _) => Some(ande_node::read_validator_key(file)?),
            (None, Some(keystore)) => Some(self.password.open(keystore)?),
            (None, None) if self.dry_run => None,
            (None, None) => bail!("say who pays: --key or --keystore"),
        };
        Ok((self.endpoints.open().await?, key.as_ref().map(signer)))
    }

    /// Sends a message; its event says which number it got.
    pub(super) async fn message<E: SolEvent>(
        &self,
        call: RawCallBuilder<&DynProvider>,
        key: Option<&PrivateKeySigner>,
        cast: String,
        number: fn(E) -> u64,
    ) -> Result<Done> {
        let Some(key) = key.filter(|_| !self.dry_run) else {
            return Ok(Done { steps: vec![Step::planned(cast)], ..Done::default() });
        };
        let receipt = send_for_receipt(call, key).await?;
        let number = receipt.decoded_log::<E>().map(|event| number(event.data));
        Ok(Done { steps: vec![Step::done(&cast, &receipt)], number, ..Done::default() })
    }
}

/// What was sent, and how far the message is.
#[derive(Debug, Default, Serialize)]
pub(super) struct Done {
    pub(super) steps: Vec<Step>,
    pub(super) number: Option<u64>,
    pub(super) state: String,
    /// It was waited for, and did not arrive whole.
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

/// Looks again at a message after a pause. A long wait outlives a short outage, and a node that is a block behind.
pub(super) async fn look_again<T>(since: Instant, look: impl AsyncFn() -> Result<T>) -> Result<T> {
    let mut failed = 0;
    loop {
        tokio::time::sleep((since.elapsed() / LOOK_PART).clamp(SHORTEST_LOOK, LONGEST_LOOK)).await;
        match look().await {
            Err(_) if failed < FAILED_LOOKS => failed += 1,
            found => return found,
        }
    }
}
