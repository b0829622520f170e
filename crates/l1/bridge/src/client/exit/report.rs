//! The result of an exit, and progress notes.

use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256, U256};
use ande_client::{sender::Sender, text::note};
use eyre::Result;
use serde::Serialize;

use super::{
    assets::Asset,
    item::{Item, Status, decimal},
    recipient::Recipient,
};
use crate::client::l1_bridge::{Ending, L1Bridge};

/// Interval between progress notes.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Everything that an account holds in the exit state.
#[derive(Debug, Serialize)]
pub struct Report {
    /// The holder.
    pub account: Address,
    ended: bool,
    exit_block: u64,
    state_root: B256,
    /// The recipient that the account had named, if a balance is due. Its proof precedes the items.
    pub recipient: Option<Recipient>,
    /// The payments, in the order in which they must be sent.
    pub items: Vec<Item>,
    /// The sums that this run paid, or that a dry run found due.
    pub totals: Vec<Total>,
    /// The searches that failed, so that `items` may be incomplete.
    pub problems: Vec<String>,
}

/// The sum of one asset for one recipient.
#[derive(Debug, Serialize)]
pub struct Total {
    /// Ether or a token.
    #[serde(flatten)]
    pub asset: Asset,
    /// The recipient on L1.
    pub to: Address,
    /// In wei or in the token's smallest unit.
    #[serde(serialize_with = "decimal")]
    pub amount: U256,
}

impl Report {
    pub(super) const fn new(account: Address, ending: &Ending) -> Self {
        Self {
            account,
            ended: ending.has_ended,
            exit_block: ending.height,
            state_root: ending.state_root,
            recipient: None,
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
                self.problems.push(ande_util::secrets::without_secrets(&format!(
                    "cannot read {what}: {error:#}"
                )));
            }
        }
    }

    /// Hands all due calls to the sender, and computes the totals. A failure stops no other payment.
    pub async fn pay(&mut self, l1: &L1Bridge, sender: &Sender) {
        if let Some(Recipient { address, proof }) = &mut self.recipient {
            proof.send(l1, sender, &format!("proving the recipient {address}")).await;
            // Without the proof, a balance would go to the account's own address.
            if let Status::Failed { error } = proof {
                for item in self.items.iter_mut().filter(|item| item.is_due_balance()) {
                    let error = format!("cannot prove the recipient {address}: {error}");
                    item.status = Status::Failed { error };
                }
            }
        }
        for item in &mut self.items {
            item.pay(l1, sender).await;
        }
        self.add_up();
    }

    /// Computes the totals for each asset and recipient.
    fn add_up(&mut self) {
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

    /// Returns whether no search and no payment has failed.
    pub fn is_complete(&self) -> bool {
        self.problems.is_empty()
            && !self.items.iter().any(|item| matches!(item.status, Status::Failed { .. }))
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
