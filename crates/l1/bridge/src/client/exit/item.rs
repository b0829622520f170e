//! One payment of an exit.

use alloy::{
    primitives::{Address, B256, U256},
    rpc::types::TransactionReceipt,
};
use ande_client::{send::Call, sender::Sender, text::note};
use ande_l1::LimitedBridge;
use serde::{Serialize, Serializer};

use super::assets::Asset;
use crate::client::l1_bridge::L1Bridge;

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case", tag = "kind", content = "number")]
pub(super) enum Kind {
    Balance,
    /// A balance of WETH, which is paid as ether.
    Weth,
    /// An amount that the daily limit had withheld.
    Debt,
    Withdrawal(u64),
    Deposit(u64),
}

/// The state of a payment.
#[derive(Debug, Serialize)]
#[serde(rename_all = "snake_case", tag = "status")]
pub enum Status {
    /// The item is not paid yet. `cast` is the command that pays it.
    Due {
        /// The call that pays the item.
        #[serde(skip)]
        call: Call,
        /// The `cast` command of that call.
        cast: String,
    },
    /// This run has paid the item.
    Paid {
        /// The paying transaction on L1.
        transaction: B256,
    },
    /// The item was paid before this run.
    PaidEarlier,
    /// The item cannot be paid, or its payment failed.
    Failed {
        /// The reason.
        error: String,
    },
}

impl Status {
    pub(super) fn due(l1: &L1Bridge, call: Call) -> Self {
        Self::Due { cast: call.cast(&l1.url), call }
    }

    /// Hands a due call to the sender, and stores the result. Returns the receipt if it was sent.
    pub(super) async fn send(
        &mut self,
        l1: &L1Bridge,
        sender: &Sender,
        progress: &str,
    ) -> Option<TransactionReceipt> {
        let Self::Due { call, .. } = self else { return None };
        if sender.sends() {
            note(progress);
        }
        match sender.send(&l1.url, call.clone()).await {
            Ok(receipt) => {
                receipt.inspect(|it| *self = Self::Paid { transaction: it.transaction_hash })
            }
            Err(error) => {
                let error = ande_util::secrets::without_secrets(&format!("{error:#}"));
                *self = Self::Failed { error };
                None
            }
        }
    }
}

/// A balance, debt, withdrawal or deposit that the exit pays.
#[derive(Debug, Serialize)]
pub struct Item {
    #[serde(flatten)]
    pub(super) kind: Kind,
    /// Ether or a token.
    #[serde(flatten)]
    pub asset: Asset,
    /// The recipient on L1.
    pub(super) to: Address,
    /// In wei or in the token's smallest unit.
    #[serde(serialize_with = "decimal")]
    pub amount: U256,
    /// The state of the payment.
    #[serde(flatten)]
    pub status: Status,
}

/// Writes an amount as a decimal string, because JSON numbers lose precision.
pub(super) fn decimal<S: Serializer>(amount: &U256, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(amount)
}

impl Item {
    /// Names the item, as in `deposit 3`.
    pub fn name(&self) -> String {
        match self.kind {
            Kind::Balance => "balance".to_owned(),
            Kind::Weth => "WETH".to_owned(),
            Kind::Debt => "debt".to_owned(),
            Kind::Withdrawal(number) => format!("withdrawal {number}"),
            Kind::Deposit(number) => format!("deposit {number}"),
        }
    }

    /// Returns whether the item is a due balance, which goes to the account's named recipient.
    pub(super) const fn is_due_balance(&self) -> bool {
        matches!((self.kind, &self.status), (Kind::Balance | Kind::Weth, Status::Due { .. }))
    }

    /// Pays the item if it is due. A failure is stored in the item.
    pub(super) async fn pay(&mut self, l1: &L1Bridge, sender: &Sender) {
        let progress = format!("paying {}: {}", self.name(), self.asset.format(self.amount));
        if let Some(receipt) = self.status.send(l1, sender, &progress).await {
            self.settle(&receipt);
        }
    }

    /// Corrects the amount by the `Paid` event, with which a bridge with a daily limit shows how much
    /// of a withdrawal or debt it could pay. All other payments are made in full or revert.
    fn settle(&mut self, receipt: &TransactionReceipt) {
        let logs = receipt.logs().iter().filter(|log| log.address() == self.asset.source);
        // Token bridges emit the same event as the bridge.
        let mut payments = logs.filter_map(|log| log.log_decode::<LimitedBridge::Paid>().ok());
        let Some(payment) = payments.next().map(|log| log.inner.data) else { return };
        self.amount = payment.paid;
        if !payment.owed.is_zero() {
            let [paid, owed] = [payment.paid, payment.owed].map(|it| self.asset.format(it));
            let error =
                format!("{} lacks the funds: it paid {paid} and owes {owed}", self.asset.source);
            self.status = Status::Failed { error };
        }
    }
}
