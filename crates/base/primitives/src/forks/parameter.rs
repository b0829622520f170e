//! The parameters that a chain's owner can change, with their names, units and ranges.

use std::ops::RangeInclusive;

use alloy_primitives::B256;

use crate::fees::MIN_SCHEDULED_GAS_LIMIT;

const GWEI: u128 = 1_000_000_000;
const MINUTE_MS: u128 = 60_000;

/// The values of [`Parameter::BatchData`], in the order of their numbers.
pub const DATA_PLACES: [&str; 4] = ["auto", "calldata", "blobs", "celestia"];

/// The unit of a parameter's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Gas, bytes or blocks.
    Number,
    /// An amount or a price in wei.
    Wei,
    /// A duration in seconds.
    Seconds,
    /// A duration in milliseconds.
    Millis,
    /// An index into [`DATA_PLACES`].
    Place,
}

macro_rules! parameters {
    ($($(#[$doc:meta])* $variant:ident = $name:literal, $unit:ident, $range:expr;)*) => {
        /// A setting that all nodes of a chain change at the same block.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Parameter {
            $($(#[$doc])* $variant,)*
        }

        impl Parameter {
            /// Every parameter.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            /// The name in genesis files, in the contract and on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// The unit of the value.
            #[must_use]
            pub const fn unit(self) -> Unit {
                match self {
                    $(Self::$variant => Unit::$unit,)*
                }
            }

            /// The values that a node can run with. The contract gives its owner a part of them.
            #[must_use]
            pub const fn range(self) -> RangeInclusive<u128> {
                match self {
                    $(Self::$variant => $range,)*
                }
            }
        }
    };
}

parameters! {
    /// The lowest price per gas.
    MinFee = "minFee", Wei, 1..=10_000 * GWEI;
    /// The gas that pays for one batch.
    BatchGas = "batchGas", Number, 21_000..=1_000_000_000;
    /// The gas per second above which the floor rises.
    GasTarget = "gasTarget", Number, 100_000..=1_000_000_000_000;
    /// The transaction bytes per second above which the floor rises.
    ByteTarget = "byteTarget", Number, 1_000..=1_000_000_000;
    /// The excess load that doubles the floor.
    Doubling = "doubling", Seconds, 1..=86_400;
    /// How long a batch waits until it is paid for. With a longer wait, its forced transactions would
    /// miss their deadline.
    IdleInterval = "idleIntervalMs", Millis, 0..=20 * MINUTE_MS;
    /// The balance that the fund keeps when it pays a surplus.
    Reserve = "reserve", Wei, 0..=u128::MAX;
    /// The number of L1 blocks in one report.
    ReportBlocks = "reportBlocks", Number, 1..=1_024;
    /// The time between a report and the effect of its prices.
    Notice = "notice", Seconds, 0..=3_600;
    /// The highest L1 tip per gas that is refunded.
    MaxL1Tip = "maxL1Tip", Wei, 0..=1_000 * GWEI;
    /// The gas limit towards which blocks move.
    GasLimit = "gasLimit", Number, MIN_SCHEDULED_GAS_LIMIT as u128..=100_000_000_000;
    /// The time between blocks while there are transactions.
    BlockTime = "blockTimeMs", Millis, 50..=MINUTE_MS;
    /// The time between the blocks of an idle chain.
    Heartbeat = "heartbeatMs", Millis, 50..=60 * MINUTE_MS;
    /// The longest time between batches.
    BatchInterval = "batchIntervalMs", Millis, 100..=360 * MINUTE_MS;
    /// The longest time between batches while all blocks are empty.
    BatchIdleInterval = "batchIdleIntervalMs", Millis, 100..=360 * MINUTE_MS;
    /// The largest batch in bytes, which also limits a block. The maximum is the capacity of 16 blobs.
    BatchMaxBytes = "batchMaxBytes", Number, 80_000..=2_080_768;
    /// Where the data of batches is published.
    BatchData = "batchData", Place, 0..=DATA_PLACES.len() as u128 - 1;
    /// Unless this is 0, validators prevote nil on a block that omits an entry of their inclusion lists.
    InclusionLists = "inclusionLists", Number, 0..=u128::MAX;
}

impl Parameter {
    /// Returns the parameter with exactly this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|parameter| parameter.name() == name)
    }

    /// Returns the name as the contract takes it.
    #[must_use]
    pub fn key(self) -> B256 {
        B256::right_padding_from(self.name().as_bytes())
    }

    /// Whether the parameter belongs to the fee rules, and so has no effect while fees are off.
    #[must_use]
    pub fn is_of_fees(self) -> bool {
        self < Self::GasLimit
    }

    /// Formats a value as a genesis file has it.
    #[must_use]
    pub fn format(self, value: u128) -> String {
        let place = usize::try_from(value).ok().and_then(|index| DATA_PLACES.get(index));
        match place.filter(|_| self.unit() == Unit::Place) {
            Some(place) => (*place).to_owned(),
            None => value.to_string(),
        }
    }

    /// Checks that a node can run with a value.
    ///
    /// # Errors
    /// A sentence with the parameter's range.
    pub fn check(self, value: u128) -> Result<(), String> {
        let (name, range) = (self.name(), self.range());
        if range.contains(&value) {
            return Ok(());
        }
        Err(format!("{name} is {value}; use {} to {}", range.start(), range.end()))
    }
}
