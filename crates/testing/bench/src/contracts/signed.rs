//! Signed contract calls, and the check that all of them succeeded on a chain.
//!
//! The check counts logs, because receipts are too expensive to read from anvil. Every successful
//! call emits a known number of logs, and a failed call emits none. The count also reveals a failed
//! user operation, whose bundle has a successful receipt.

use std::sync::Arc;

use ande_devnet::SignedTransaction;
use eyre::{Result, ensure};

use super::queries::count_logs;
use crate::{
    drive::{Drive, Outcome, drive},
    target::Target,
};

/// Transactions, and the number of logs that they emit if all succeed.
#[derive(Debug)]
pub(crate) struct Signed {
    pub(super) transactions: Arc<Vec<SignedTransaction>>,
    pub(super) logs: usize,
}

impl Signed {
    /// Sends the transactions, waits for their blocks, and checks that all succeeded.
    pub(crate) async fn send_checked(&self, target: &Target, plan: &Drive) -> Result<Outcome> {
        let outcome = self.send(plan).await?;
        self.check(target, &outcome).await?;
        Ok(outcome)
    }

    /// Sends the transactions and waits for their blocks.
    ///
    /// # Errors
    /// A transaction is rejected or lost.
    pub(super) async fn send(&self, plan: &Drive) -> Result<Outcome> {
        drive(plan, self.transactions.clone()).await?.without_refusals()
    }

    /// Checks that all transactions succeeded in the blocks of an outcome.
    pub(super) async fn check(&self, target: &Target, outcome: &Outcome) -> Result<()> {
        let blocks = outcome.blocks_with_transactions().iter().map(|block| block.number);
        self.check_logs(count_logs(target, blocks).await?)
    }

    /// Checks the number of logs that an execution of the transactions emitted.
    pub(super) fn check_logs(&self, logs: usize) -> Result<()> {
        ensure!(logs == self.logs, "calls failed: there are {logs} logs instead of {}", self.logs);
        Ok(())
    }
}
