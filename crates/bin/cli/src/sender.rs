//! The flags that select how calls are sent, and the output for sent calls.

use std::path::PathBuf;

use alloy::{primitives::Address, signers::local::PrivateKeySigner};
use ande_client::{
    address::parse_address,
    sender::{Account, Sender, Step},
};
use clap::Args;
use eyre::{Result, ensure};

/// Selects whether a command sends its calls, prints them or writes them to a file.
#[derive(Debug, Args)]
pub(crate) struct SendMode {
    /// Print the transactions as `cast` commands instead of sending them
    #[arg(long, group = "unsent")]
    dry_run: bool,
    /// Write the transactions to this new file for Safe's Transaction Builder instead of sending
    /// them
    #[arg(long, value_name = "FILE", group = "unsent", requires = "from")]
    safe_batch: Option<PathBuf>,
    /// Address of the Safe or hardware wallet that will send the transactions; no key is read for
    /// it. Needs --safe-batch or --dry-run
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, requires = "unsent")]
    from: Option<Address>,
}

impl SendMode {
    /// Returns whether the command sends its calls.
    pub(crate) const fn sends(&self) -> bool {
        !self.dry_run && self.safe_batch.is_none()
    }

    /// Creates the sender. Calls `read_key` unless `--from` names the account.
    ///
    /// # Errors
    /// `read_key` fails, or returns no key although the command sends its calls.
    pub(crate) fn sender(
        &self,
        read_key: impl FnOnce() -> Result<Option<PrivateKeySigner>>,
    ) -> Result<Sender> {
        let account = match self.from {
            Some(address) => Account::External { address, batch: self.safe_batch.clone() },
            None => match read_key()? {
                Some(key) if self.sends() => Account::Key(Box::new(key)),
                key => {
                    ensure!(self.dry_run, "no paying account: pass --key or --keystore");
                    Account::DryRun(key.map(|key| key.address()))
                }
            },
        };
        Ok(Sender::new(account))
    }
}

/// Formats steps as text: the hash of each sent transaction, and the command of each planned one.
pub(crate) fn describe(steps: &[Step]) -> String {
    let line = |step: &Step| match (step.transaction, step.gas) {
        (Some(hash), Some(gas)) => format!("{hash}  {gas} gas\n"),
        _ => format!("{}\n", step.cast),
    };
    steps.iter().map(line).collect()
}
