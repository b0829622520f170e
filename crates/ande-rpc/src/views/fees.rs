//! The result of `ande_getFees`. Amounts are in wei, and prices in wei per gas.

use alloy_primitives::{Address, I256, U256};
use serde::{Deserialize, Serialize};

use crate::Poster;

/// The fees of a chain, its fee fund and its validators' accounts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Fees {
    /// The block whose state the figures describe.
    pub block_number: u64,
    /// Whether the genesis file schedules fees and the fund is not deployed.
    pub fund_missing: bool,
    /// `None` while fees are off.
    pub pricing: Option<FeePricing>,
    /// `None` while fees are off.
    pub report: Option<LastReport>,
    /// The future entries of `config.fees` and `config.gasLimits`, by time.
    pub scheduled: Vec<ScheduledChange>,
    /// `None` if the chain has no fund.
    pub fund: Option<FeeFund>,
    /// The validators that have not exited.
    pub validators: Vec<ValidatorFees>,
}

/// The prices of the next block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FeePricing {
    /// The lowest tip of a mempool transaction.
    pub floor: U256,
    /// The floor without congestion.
    pub price: U256,
    /// The result of `eth_maxPriorityFeePerGas`.
    pub suggested_tip: U256,
    /// The cost of 21,000 gas at `eth_gasPrice`.
    pub transfer_cost: U256,
    /// The excess load, in milliseconds.
    pub congestion_ms: u64,
    /// The price that the last report has announced, until it applies.
    pub announced: Option<AnnouncedPrice>,
}

/// A price that applies later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnnouncedPrice {
    /// The floor without congestion.
    pub price: U256,
    /// The Unix time from which the price applies.
    pub from: u64,
}

/// The L1 prices of the last report, and the progress of reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastReport {
    /// The mean base fee, or zero before the first report with prices.
    pub l1_base_fee: U256,
    /// The mean blob base fee.
    pub l1_blob_fee: U256,
    /// The first L1 block of the next report, or zero before the first report.
    pub next_l1_block: u64,
    /// `None` before the first report, and if the node lacks the report's block.
    pub age_seconds: Option<u64>,
    /// Whether the L1 blocks of the next report are final.
    pub is_due: bool,
}

/// A future entry of a list in the genesis file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScheduledChange {
    /// The Unix time from which the entry applies.
    pub time: u64,
    /// `fees` or `gasLimits`.
    pub list: String,
    /// The `minFee` of an entry of `fees`, or `None` if the entry switches fees off.
    pub min_fee: Option<U256>,
    /// The target of an entry of `gasLimits`.
    pub gas_limit: Option<u64>,
}

/// The totals of the fee fund.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FeeFund {
    /// The address on the rollup.
    pub address: Address,
    /// The ether that can pay refunds.
    pub available: U256,
    /// The refunds that wait for ether.
    pub debt: U256,
    /// All tips that the fund has kept.
    pub income: U256,
    /// All refunds that reports have named.
    pub refunds: U256,
    /// The income without congestion, less refunds and surplus payments.
    pub surplus: I256,
    /// The amount per day by which refunds exceed income, if known.
    pub daily_loss: Option<U256>,
    /// The days that `available` lasts. `None` if the loss is unknown or zero.
    pub runway_days: Option<f64>,
}

/// A validator's income and spending. The amounts are `None` if the chain has no fund.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ValidatorFees {
    /// The validator's ID.
    pub id: u32,
    /// The validator's key, to which the fund credits refunds.
    pub signer: Address,
    /// All refunds that reports have named.
    pub refunds: Option<U256>,
    /// The refunds that the validator can collect.
    pub earned: Option<U256>,
    /// The refunds that wait until the fund has ether.
    pub owed: Option<U256>,
    /// All tips of the validator's fee recipient. Only the validator's own node knows them.
    pub tips: Option<U256>,
    /// The posting account. Only the validator's own node knows it.
    pub poster: Option<Poster>,
}
