//! The result of `ande_getFees`. Amounts are in wei, and prices in wei per gas.

use alloy_primitives::{Address, I256, U256};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Poster, schema};

/// The fees of a chain, its fee fund and its validators' accounts. Amounts are in wei.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Fees {
    /// The block whose state the figures describe.
    pub block_number: u64,
    /// Whether the genesis file schedules fees and the fund is not deployed.
    pub fund_missing: bool,
    /// Null while fees are off.
    pub pricing: Option<FeePricing>,
    /// Null while fees are off.
    pub report: Option<LastReport>,
    /// The future entries of `config.fees` and `config.gasLimits`, by time.
    pub scheduled: Vec<ScheduledChange>,
    /// Null if the chain has no fund.
    pub fund: Option<FeeFund>,
    /// The validators that have not exited.
    pub validators: Vec<ValidatorFees>,
}

/// The prices of the next block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FeePricing {
    /// The lowest tip of a mempool transaction.
    #[schemars(with = "schema::Wei")]
    pub floor: U256,
    /// The floor without congestion.
    #[schemars(with = "schema::Wei")]
    pub price: U256,
    /// The result of `eth_maxPriorityFeePerGas`.
    #[schemars(with = "schema::Wei")]
    pub suggested_tip: U256,
    /// The cost of 21,000 gas at `eth_gasPrice`.
    #[schemars(with = "schema::Wei")]
    pub transfer_cost: U256,
    /// The excess load, in milliseconds.
    pub congestion_ms: u64,
    /// The price that the last report has announced, until it applies.
    pub announced: Option<AnnouncedPrice>,
}

/// A price that applies later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AnnouncedPrice {
    /// The floor without congestion.
    #[schemars(with = "schema::Wei")]
    pub price: U256,
    /// The Unix time from which the price applies.
    pub from: u64,
}

/// The L1 prices of the last report, and the progress of reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LastReport {
    /// The mean base fee, or zero before the first report with prices.
    #[schemars(with = "schema::Wei")]
    pub l1_base_fee: U256,
    /// The mean blob base fee.
    #[schemars(with = "schema::Wei")]
    pub l1_blob_fee: U256,
    /// The first L1 block of the next report, or zero before the first report.
    pub next_l1_block: u64,
    /// Null before the first report, and if the node lacks the report's block.
    pub age_seconds: Option<u64>,
    /// Whether the L1 blocks of the next report are final.
    pub is_due: bool,
}

/// A future entry of a list in the genesis file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScheduledChange {
    /// The Unix time from which the entry applies.
    pub time: u64,
    /// `fees` or `gasLimits`.
    #[schemars(extend("enum" = ["fees", "gasLimits"]))]
    pub list: String,
    /// The `minFee` of an entry of `fees`, or null if the entry switches fees off.
    #[schemars(with = "Option<schema::Wei>")]
    pub min_fee: Option<U256>,
    /// The target of an entry of `gasLimits`.
    pub gas_limit: Option<u64>,
}

/// The totals of the fee fund.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FeeFund {
    /// The address on the rollup.
    #[schemars(with = "schema::Address")]
    pub address: Address,
    /// The ether that can pay refunds.
    #[schemars(with = "schema::Wei")]
    pub available: U256,
    /// The refunds that wait for ether.
    #[schemars(with = "schema::Wei")]
    pub debt: U256,
    /// All tips that the fund has kept.
    #[schemars(with = "schema::Wei")]
    pub income: U256,
    /// All refunds that reports have named.
    #[schemars(with = "schema::Wei")]
    pub refunds: U256,
    /// The income without congestion, less refunds and surplus payments.
    #[schemars(with = "schema::SignedDecimal")]
    pub surplus: I256,
    /// The amount per day by which refunds exceed income, if known.
    #[schemars(with = "Option<schema::Wei>")]
    pub daily_loss: Option<U256>,
    /// The days that `available` lasts. Null if the loss is unknown or zero.
    pub runway_days: Option<f64>,
}

/// A validator's income and spending. The amounts are null if the chain has no fund.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ValidatorFees {
    /// The validator's ID.
    pub id: u32,
    /// The validator's key, to which the fund credits refunds.
    #[schemars(with = "schema::Address")]
    pub signer: Address,
    /// All refunds that reports have named.
    #[schemars(with = "Option<schema::Wei>")]
    pub refunds: Option<U256>,
    /// The refunds that the validator can collect.
    #[schemars(with = "Option<schema::Wei>")]
    pub earned: Option<U256>,
    /// The refunds that wait until the fund has ether.
    #[schemars(with = "Option<schema::Wei>")]
    pub owed: Option<U256>,
    /// All tips of the validator's fee recipient. Only the validator's own node knows them.
    #[schemars(with = "Option<schema::Wei>")]
    pub tips: Option<U256>,
    /// The posting account. Only the validator's own node knows it.
    pub poster: Option<Poster>,
}
