//! The result of an exit, and progress notes.

use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use ande_client::text::{note, printable, table};
use eyre::Result;
use serde::Serialize;

use super::{
    super::l1_bridge::Ending,
    assets::Asset,
    item::{Item, Status, decimal},
};

/// Interval between progress notes.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Serialize)]
pub(super) struct Report {
    account: Address,
    ended: bool,
    exit_block: u64,
    state_root: B256,
    pub(super) items: Vec<Item>,
    /// The sums that this run paid, or that a dry run found due.
    totals: Vec<Total>,
    /// The searches that failed, so that `items` may be incomplete.
    problems: Vec<String>,
}

#[derive(Serialize)]
struct Total {
    #[serde(flatten)]
    asset: Asset,
    to: Address,
    #[serde(serialize_with = "decimal")]
    amount: U256,
}

impl Report {
    pub(super) const fn new(account: Address, ending: &Ending) -> Self {
        Self {
            account,
            ended: ending.has_ended,
            exit_block: ending.height,
            state_root: ending.state_root,
            items: Vec::new(),
            totals: Vec::new(),
            problems: Vec::new(),
        }
    }

    /// Adds the outcome of the search for `what`.
    pub(super) fn add(&mut self, what: &str, found: Result<Option<Item>>) {
        match found {
            Ok(item) => self.items.extend(item),
            Err(error) => {
                self.problems
                    .push(ande_keys::without_secrets(&format!("cannot read {what}: {error:#}")));
            }
        }
    }

    /// Computes the totals for each asset and recipient.
    pub(super) fn add_up(&mut self) {
        let counts = |item: &&Item| matches!(item.status, Status::Due { .. } | Status::Paid { .. });
        for Item { asset, to, amount, .. } in self.items.iter().filter(counts) {
            match self
                .totals
                .iter_mut()
                .find(|total| (total.asset.source, total.to) == (asset.source, *to))
            {
                Some(total) => total.amount = total.amount.saturating_add(*amount),
                None => self.totals.push(Total { asset: asset.clone(), to: *to, amount: *amount }),
            }
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.problems.is_empty()
            && !self.items.iter().any(|item| matches!(item.status, Status::Failed { .. }))
    }

    pub(super) fn text(&self) -> String {
        let row = |item: &Item| {
            let status = match &item.status {
                Status::Due { .. } => "due".to_owned(),
                Status::Paid { transaction } => format!("paid in {transaction}"),
                Status::PaidEarlier => "paid earlier".to_owned(),
                Status::Failed { error } => format!("FAILED: {}", printable(error)),
            };
            vec![item.name(), item.asset.format(item.amount), status]
        };
        let rows: Vec<_> = self.items.iter().map(row).collect();
        let mut text = if rows.is_empty() {
            String::new()
        } else {
            table(&["ITEM", "AMOUNT", "STATUS"], &rows)
        };
        let is_dry_run = self.items.iter().any(|item| matches!(item.status, Status::Due { .. }));
        let verb = if is_dry_run { "would pay" } else { "paid" };
        for Total { asset, to, amount } in &self.totals {
            text += &format!("{verb} {} to {to}\n", asset.format(*amount));
        }
        if self.totals.is_empty() && self.is_complete() {
            text += &format!("nothing is left to pay for {}\n", self.account);
        }
        for problem in &self.problems {
            text += &format!("INCOMPLETE: {}\n", printable(problem));
        }
        text
    }
}

/// Prints notes about a long search at intervals.
pub(super) struct Progress(Instant);

impl Progress {
    pub(super) fn new() -> Self {
        Self(Instant::now())
    }

    pub(super) fn note(&mut self, position: impl FnOnce() -> String) {
        if self.0.elapsed() >= PROGRESS_INTERVAL {
            self.0 = Instant::now();
            note(&format!("reading {}", position()));
        }
    }
}
