//! The figures about money that a node measures itself (rule F14 of `docs/spec/fees.md`).

use alloy_primitives::{Address, U256};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema;

/// A node's own accounts and measurements.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Finances {
    /// The account that receives this validator's tips. `None` on a follower.
    pub fee_recipient: Option<Address>,
    /// `None` if the node posts nothing, and until it has read the balance.
    pub poster: Option<Poster>,
    /// The wei per day by which the fee fund's refunds exceed its income, if known.
    pub fund_daily_loss: Option<U256>,
}

/// The account that pays for a validator's L1 transactions. Amounts are in wei.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Poster {
    /// The address of the posting key.
    #[schemars(with = "schema::Address")]
    pub address: Address,
    /// The balance on L1.
    #[schemars(with = "schema::Wei")]
    pub balance: U256,
    /// The balance that the last transaction needed, if L1 rejected it for lack of funds.
    #[schemars(with = "Option<schema::Wei>")]
    pub needed: Option<U256>,
    /// The sum of all decreases of the balance that the node has seen.
    #[schemars(with = "schema::Wei")]
    pub spent: U256,
    /// The spending per day, if known.
    #[schemars(with = "Option<schema::Wei>")]
    pub daily_spending: Option<U256>,
    /// The days that the balance lasts without refunds. Null if the spending is unknown or zero.
    pub runway_days: Option<f64>,
}

impl Poster {
    /// Whether the account cannot pay for its next transaction.
    #[must_use]
    pub fn is_unfunded(&self) -> bool {
        self.balance.is_zero() || self.needed.is_some_and(|needed| self.balance < needed)
    }
}

/// Returns the days that a balance lasts, or `None` if its daily loss is unknown or zero.
#[must_use]
pub fn runway_days(balance: U256, daily_loss: Option<U256>) -> Option<f64> {
    daily_loss.filter(|loss| !loss.is_zero()).map(|loss| f64::from(balance) / f64::from(loss))
}
