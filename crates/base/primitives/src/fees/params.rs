//! The parameters of the fee rules.

use alloy_primitives::{Address, U64, U128};
use serde::{Deserialize, Deserializer};

use crate::forks::{Parameter, ParameterValues};

const GWEI: u64 = 1_000_000_000;

/// The version of the fee rules that new chains get.
pub const FEE_RULES_VERSION: u64 = 2;

/// One entry of `config.fees` in the genesis file. Amounts are in wei.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct FeeParams {
    /// The version of the rules (rule F16). It is 1 until an entry names another, because the blocks
    /// of a chain must keep the rules under which they were made.
    #[serde(deserialize_with = "number")]
    pub version: u64,
    /// The time at which fees were last switched on again, or zero if they were never switched off.
    /// It follows from the earlier entries.
    #[serde(skip)]
    pub resumed_at: u64,
    /// The lowest price per gas, which is the price of state.
    #[serde(deserialize_with = "number")]
    pub min_fee: u64,
    /// The gas that pays for one batch.
    #[serde(deserialize_with = "number")]
    pub batch_gas: u64,
    /// The gas per second above which the floor rises.
    #[serde(deserialize_with = "number")]
    pub gas_target: u64,
    /// The transaction bytes per second above which the floor rises. A byte of logs counts half.
    #[serde(deserialize_with = "number")]
    pub byte_target: u64,
    /// The seconds of excess load that double the floor.
    #[serde(deserialize_with = "number")]
    pub doubling: u64,
    /// The balance that the fund keeps when it pays a surplus.
    #[serde(deserialize_with = "amount")]
    pub reserve: u128,
    /// The L1 account that receives the surplus. With the zero address the fund keeps it.
    pub surplus_to: Address,
    /// The time for which a batch waits for `batch_gas`, in milliseconds.
    #[serde(deserialize_with = "number")]
    pub idle_interval_ms: u64,
    /// The number of L1 blocks in one report.
    #[serde(deserialize_with = "number")]
    pub report_blocks: u64,
    /// The seconds between a report and the effect of its prices.
    #[serde(deserialize_with = "number")]
    pub notice: u64,
    /// The highest L1 tip per gas that is refunded.
    #[serde(deserialize_with = "number")]
    pub max_l1_tip: u64,
}

impl Default for FeeParams {
    fn default() -> Self {
        Self {
            version: 1,
            resumed_at: 0,
            min_fee: GWEI / 100,
            batch_gas: 15_000_000,
            gas_target: 10_000_000,
            byte_target: 32_000,
            doubling: 120,
            reserve: 2 * 10u128.pow(18),
            surplus_to: Address::ZERO,
            idle_interval_ms: *Parameter::IdleInterval.range().end() as u64,
            report_blocks: 32,
            notice: 60,
            max_l1_tip: GWEI / 20,
        }
    }
}

impl FeeParams {
    /// Names the first parameter that is out of its range.
    pub(crate) fn check(&self) -> Result<(), String> {
        if !(1..=FEE_RULES_VERSION).contains(&self.version) {
            return Err(format!("version is {}; use 1 to {FEE_RULES_VERSION}", self.version));
        }
        self.values().iter().try_for_each(|(parameter, value)| parameter.check(value))
    }

    /// Returns the values of the parameters that the owner can change.
    #[must_use]
    pub fn values(mut self) -> ParameterValues {
        let mut values = ParameterValues::default();
        values.set(Parameter::Reserve, self.reserve);
        for (parameter, field) in self.numbers() {
            values.set(parameter, (*field).into());
        }
        values
    }

    /// Lays changed parameters over these.
    pub(crate) fn overlaid(mut self, changed: &ParameterValues) -> Self {
        self.reserve = changed.get(Parameter::Reserve).unwrap_or(self.reserve);
        for (parameter, field) in self.numbers() {
            *field = changed.number(parameter).unwrap_or(*field);
        }
        self
    }

    const fn numbers(&mut self) -> [(Parameter, &mut u64); 9] {
        [
            (Parameter::MinFee, &mut self.min_fee),
            (Parameter::BatchGas, &mut self.batch_gas),
            (Parameter::GasTarget, &mut self.gas_target),
            (Parameter::ByteTarget, &mut self.byte_target),
            (Parameter::Doubling, &mut self.doubling),
            (Parameter::IdleInterval, &mut self.idle_interval_ms),
            (Parameter::ReportBlocks, &mut self.report_blocks),
            (Parameter::Notice, &mut self.notice),
            (Parameter::MaxL1Tip, &mut self.max_l1_tip),
        ]
    }

    /// Encodes all parameters, so that nodes can compare a hash of them.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let Self { min_fee, batch_gas, gas_target, byte_target, doubling, .. } = *self;
        let Self { idle_interval_ms, report_blocks, notice, max_l1_tip, .. } = *self;
        let first = [min_fee, batch_gas, gas_target, byte_target, doubling];
        let numbers =
            first.into_iter().chain([idle_interval_ms, report_blocks, notice, max_l1_tip]);
        let rest = self.reserve.to_be_bytes().into_iter().chain(self.surplus_to.into_array());
        // Nodes have stored the hashes of version 1, which do not cover the version.
        let version = Some(self.version).filter(|version| *version > 1);
        numbers.chain(version).flat_map(u64::to_be_bytes).chain(rest).collect()
    }
}

/// Reads a JSON number, or a decimal or hexadecimal string, like the other fields of a genesis.
pub(crate) fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    U64::deserialize(deserializer).map(|number| number.to())
}

fn amount<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u128, D::Error> {
    U128::deserialize(deserializer).map(|number| number.to())
}
