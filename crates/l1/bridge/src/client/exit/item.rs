//! One payment of an exit.

use alloy::{
    primitives::{Address, B256, U256},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_client::{
    send::{Call, send},
    text::note,
};
use ande_contracts::AndeBridge;
use serde::{Serialize, Serializer};

use super::assets::Asset;
use crate::client::l1_bridge::L1Bridge;

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case", tag = "kind", content = "number")]
pub(super) enum Kind {
    Balance,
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

    pub(super) fn failed(error: &eyre::Report) -> Self {
        Self::Failed { error: ande_util::secrets::without_secrets(&format!("{error:#}")) }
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
            Kind::Debt => "debt".to_owned(),
            Kind::Withdrawal(number) => format!("withdrawal {number}"),
            Kind::Deposit(number) => format!("deposit {number}"),
        }
    }

    /// Pays the item if it is due. A failure is stored in the item.
    pub async fn pay(&mut self, l1: &L1Bridge, key: &PrivateKeySigner) {
        let Status::Due { call, .. } = &self.status else { return };
        note(&format!("paying {}: {}", self.name(), self.asset.format(self.amount)));
        match send(&l1.provider, call, key).await {
            Ok(receipt) => self.settle(&receipt),
            Err(error) => self.status = Status::failed(&error),
        }
    }

    /// Takes the result from a receipt. Balances and deposits are paid in full or revert, whereas
    /// the `Paid` event shows how much of a withdrawal or debt the contract could pay.
    fn settle(&mut self, receipt: &TransactionReceipt) {
        self.status = Status::Paid { transaction: receipt.transaction_hash };
        let logs = receipt.logs().iter().filter(|log| log.address() == self.asset.source);
        // Token bridges emit the same event as the bridge.
        let mut payments = logs.filter_map(|log| log.log_decode::<AndeBridge::Paid>().ok());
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
