//! `[batcher]`: how blocks get to the settlement chain.

use std::time::Duration;

use ande_batch::{BLOB_DATA_BYTES, BatchLimits, MAX_BLOBS};
use ande_batcher::{BatcherConfig, DataChoice, MAX_CALLDATA_BYTES, MAX_IN_FLIGHT};
use ande_l1::BlobForm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// Smallest batch: the certificate of the largest committee, and a block with room for the largest
/// creation of a contract (EIP-3860: 49,152 bytes of initcode).
const MIN_BATCH_BYTES: usize = 80_000;

const HOUR_MS: u64 = 3_600_000;
/// A quarter of the time after which blocks that are in no batch can become void.
const LONGEST_IDLE_MS: u64 = 6 * HOUR_MS;

/// `batcher.data`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RawData {
    /// What is cheaper.
    Auto,
    /// Calldata, as long as it fits.
    Calldata,
    /// Blobs.
    Blobs,
    /// Celestia.
    Celestia,
}

/// `[batcher]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawBatcher {
    /// Whether this node sends transactions to the settlement chain: batches, evidence, and those by which its validator
    /// leaves jail and keeps its seat after a halt. It signs checkpoints either way.
    pub enabled: bool,
    /// Longest time between batches while there are blocks, milliseconds. Above 20 minutes forced transactions and deposits
    /// come late and raise an alert: to save fees on a quiet chain use `idle_interval_ms`.
    pub interval_ms: u64,
    /// The same while blocks are empty, at most six hours; `interval_ms` when absent. The first batch of
    /// an epoch after the first does not wait for it. Must be equal on all validators.
    pub idle_interval_ms: Option<u64>,
    /// Largest batch in bytes, and with it the largest block; all that the blobs hold, or 100000
    /// bytes of calldata without blobs, when absent. At least 80000. Must be equal on all validators.
    pub max_data_bytes: Option<usize>,
    /// Most EIP-4844 blobs of one batch, 0 to 16; every six take a transaction. 0 posts everything as calldata.
    pub max_blobs: usize,
    /// Most transactions with batches of this node that wait for a settlement block at once, 1 to 8.
    pub max_in_flight: usize,
    /// Where batches go: `"auto"` (what is cheaper), `"calldata"` (what fits into it), `"blobs"` or
    /// `"celestia"`, for which all validators need `[celestia]`.
    pub data: RawData,
    /// Given with `"auto"`: size decides, not price. Batches up to this size are calldata, larger
    /// ones blobs.
    pub max_calldata_bytes: Option<usize>,
    /// How the settlement chain wants blobs proved: `"eip7594"` (Ethereum since Osaka) or
    /// `"eip4844"`.
    #[schemars(with = "String")]
    pub blob_form: BlobForm,
    /// Bytes of unposted blocks from which on this proposer ends a block where the batch is full. That fills the
    /// blobs, and lets some transactions wait one block longer. With 0 it always does.
    pub fill_from_bytes: usize,
    /// Bytes of blocks that are not accepted by the settlement chain from which on blocks of this
    /// proposer get smaller; at twice as many they take nothing from the pool.
    pub max_unposted_bytes: usize,
    /// Time without an accepted batch after which this node refuses transactions of clients,
    /// milliseconds, by the clock of the settlement chain: a day after the last batch blocks that are
    /// in none can become void. When absent twelve hours, or `interval_ms` and an hour if that is longer.
    /// With a `haltTimeout` below a day in the contract, at most five sixths of that.
    pub max_unposted_ms: Option<u64>,
    /// Time after which the next validator in the schedule posts instead, milliseconds. At least five settlement
    /// blocks, as far as they take less than a minute.
    pub takeover_ms: u64,
}

impl Default for RawBatcher {
    fn default() -> Self {
        Self {
            enabled: true,
            interval_ms: 60_000,
            idle_interval_ms: None,
            max_data_bytes: None,
            max_blobs: BatcherConfig::default().max_blobs,
            max_in_flight: BatcherConfig::default().max_in_flight,
            data: RawData::Auto,
            max_calldata_bytes: None,
            blob_form: BlobForm::default(),
            fill_from_bytes: 8 << 20,
            max_unposted_bytes: 64 << 20,
            max_unposted_ms: None,
            takeover_ms: 30_000,
        }
    }
}

impl Checker {
    /// How batches are made and posted; only a chain that settles has some. Where they go depends on
    /// whether there is a section `[celestia]`.
    pub(super) fn batcher(
        &mut self,
        raw: &RawBatcher,
        settles: bool,
        has_celestia: bool,
    ) -> BatcherConfig {
        let max_blobs = self.count("batcher.max_blobs", raw.max_blobs, 0, MAX_BLOBS);
        let (most, usual) = match max_blobs {
            0 => (MAX_CALLDATA_BYTES, BatchLimits::default().max_data_bytes),
            count => {
                let bytes = count.saturating_mul(BLOB_DATA_BYTES);
                (bytes, bytes)
            }
        };
        let idle_interval = raw.idle_interval_ms.map(|idle| {
            self.not_above(
                ("batcher.interval_ms", raw.interval_ms),
                ("batcher.idle_interval_ms", idle),
                "empty blocks would be posted more often than others",
            );
            self.millis("batcher.idle_interval_ms", idle, 100, LONGEST_IDLE_MS)
        });
        BatcherConfig {
            enabled: raw.enabled && settles,
            interval: self.millis("batcher.interval_ms", raw.interval_ms, 100, 86_400_000),
            idle_interval,
            max_data_bytes: self.count(
                "batcher.max_data_bytes",
                raw.max_data_bytes.unwrap_or(usual),
                MIN_BATCH_BYTES,
                most,
            ),
            data: self.data_choice(raw, has_celestia),
            max_blobs,
            max_in_flight: self.count("batcher.max_in_flight", raw.max_in_flight, 1, MAX_IN_FLIGHT),
            blob_form: raw.blob_form,
            takeover: self.millis("batcher.takeover_ms", raw.takeover_ms, 100, 86_400_000),
        }
    }

    /// Unposted bytes from which on blocks get smaller.
    pub(super) fn max_unposted_bytes(&mut self, raw: &RawBatcher) -> usize {
        let bytes = raw.max_unposted_bytes;
        self.count("batcher.max_unposted_bytes", bytes, 1 << 20, 1 << 34)
    }

    /// Time without a batch from which on nothing is acknowledged.
    pub(super) fn max_unposted_time(&mut self, raw: &RawBatcher) -> Duration {
        match raw.max_unposted_ms {
            Some(given) => {
                let pause = raw.idle_interval_ms.unwrap_or(raw.interval_ms);
                if given <= pause {
                    self.remarks.push(format!(
                        "batcher.max_unposted_ms = {given} is not above the {pause} ms between two batches, so a healthy chain \
                         refuses transactions"
                    ));
                }
                self.millis("batcher.max_unposted_ms", given, 60_000, 20 * HOUR_MS)
            }
            None => {
                Duration::from_millis(raw.interval_ms.saturating_add(HOUR_MS).max(12 * HOUR_MS))
            }
        }
    }

    fn data_choice(&mut self, raw: &RawBatcher, has_celestia: bool) -> DataChoice {
        match (raw.data, raw.max_calldata_bytes) {
            (RawData::Auto, None) => DataChoice::Auto,
            (RawData::Auto, Some(most)) => DataChoice::BySize(self.count(
                "batcher.max_calldata_bytes",
                most,
                0,
                MAX_CALLDATA_BYTES,
            )),
            (_, Some(_)) => {
                self.problem(
                    "batcher.max_calldata_bytes has a meaning with data = \"auto\" only".into(),
                );
                DataChoice::Auto
            }
            (RawData::Calldata, None) => DataChoice::Calldata,
            (RawData::Blobs, None) => {
                if raw.max_blobs == 0 {
                    self.problem("batcher.data = \"blobs\" needs batcher.max_blobs above 0".into());
                }
                DataChoice::Blobs
            }
            (RawData::Celestia, None) => {
                if !has_celestia {
                    self.problem(
                        "batcher.data = \"celestia\" needs the section [celestia] with the url of a \
                         Celestia node, here and on all other validators"
                            .into(),
                    );
                }
                DataChoice::Celestia
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ande_primitives::MAX_COMMITTEE;

    use super::*;
    use crate::config::checker::{ConfigProblems, checked};

    fn check(text: &str, has_celestia: bool) -> Result<BatcherConfig, ConfigProblems> {
        let raw = toml::from_str(text).unwrap();
        checked(None, |checker| checker.batcher(&raw, true, has_celestia))
    }

    #[test]
    fn the_largest_batch_follows_from_the_blobs() {
        let bytes = |max_blobs: usize, max_data_bytes: Option<usize>| {
            let raw = RawBatcher { max_blobs, max_data_bytes, ..RawBatcher::default() };
            checked(None, |checker| checker.batcher(&raw, true, false))
                .map(|config| config.max_data_bytes)
        };
        assert_eq!(bytes(6, None), Ok(780_288));
        assert_eq!(bytes(16, None), Ok(2_080_768));
        assert_eq!(bytes(2, None), Ok(260_096));
        assert_eq!(bytes(0, None), Ok(100_000));
        assert_eq!(bytes(6, Some(300_000)), Ok(300_000));
        for (blobs, data) in
            [(0, 300_000), (1, 130_049), (6, 780_289), (17, 100_000), (6, MIN_BATCH_BYTES - 1)]
        {
            assert!(bytes(blobs, Some(data)).is_err(), "{data} bytes in {blobs} blobs");
        }
        let smallest = bytes(6, Some(MIN_BATCH_BYTES)).unwrap();
        let limits = BatchLimits { max_data_bytes: smallest, ..BatchLimits::default() };
        let largest_creation = 49_152 + 256;
        assert!(limits.max_block_transaction_bytes(MAX_COMMITTEE) >= largest_creation);
    }

    #[test]
    fn empty_blocks_are_posted_as_often_as_others_unless_told() {
        let idle =
            |text: &str| check(text, false).map(|config| config.cut_rules().idle_interval_ms);
        assert_eq!(idle("interval_ms = 5000"), Ok(5_000));
        assert_eq!(idle("idle_interval_ms = 1800000"), Ok(1_800_000));
        assert!(idle("idle_interval_ms = 1000").is_err());
        assert!(idle("idle_interval_ms = 21600001").is_err());
    }

    #[test]
    fn a_chain_that_posts_rarely_refuses_no_transactions_in_between() {
        for (interval, hours) in [(1, 12), (18, 19)] {
            let raw = RawBatcher { interval_ms: interval * HOUR_MS, ..RawBatcher::default() };
            let time = checked(None, |checker| checker.max_unposted_time(&raw));
            assert_eq!(time, Ok(Duration::from_hours(hours)));
        }
    }

    #[test]
    fn the_place_of_batches_follows_from_the_settings() {
        let choice = |text: &str| check(text, false).map(|config| config.data);
        assert_eq!(choice(""), Ok(DataChoice::Auto));
        assert_eq!(choice("max_calldata_bytes = 2000"), Ok(DataChoice::BySize(2_000)));
        assert_eq!(choice("data = \"blobs\""), Ok(DataChoice::Blobs));
        assert_eq!(choice("data = \"calldata\""), Ok(DataChoice::Calldata));
        for wrong in [
            "max_calldata_bytes = 120001",
            "data = \"blobs\"\nmax_blobs = 0",
            "data = \"calldata\"\nmax_calldata_bytes = 2000",
        ] {
            assert!(choice(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn celestia_needs_its_section() {
        let text = "data = \"celestia\"";
        assert_eq!(check(text, true).unwrap().data, DataChoice::Celestia);
        let problems = check(text, false).unwrap_err().to_string();
        assert!(problems.contains("needs the section [celestia]"), "{problems}");
        let text = "data = \"celestia\"\nmax_calldata_bytes = 9";
        let problems = check(text, true).unwrap_err().to_string();
        assert!(problems.contains("max_calldata_bytes"), "{problems}");
    }

    #[test]
    fn only_a_chain_with_a_contract_has_batches() {
        for settles in [true, false] {
            let check =
                |checker: &mut Checker| checker.batcher(&RawBatcher::default(), settles, false);
            assert_eq!(checked(None, check).unwrap().enabled, settles);
        }
    }
}
