//! `[batcher]`: how blocks are batched and posted to L1.

use std::time::Duration;

use ande_batch_codec::{BLOB_DATA_BYTES, BatchLimits, MAX_BLOBS};
use ande_batcher::{BatcherConfig, DataChoice, MAX_CALLDATA_BYTES, MAX_IN_FLIGHT};
use ande_l1::BlobForm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// Lower bound of `max_data_bytes`. A batch must hold the certificate of the largest validator set
/// and a block with the largest contract creation (EIP-3860: 49,152 bytes of initcode).
const MIN_BATCH_BYTES: usize = 80_000;

const HOUR_MS: u64 = 3_600_000;
/// Upper bound of `idle_interval_ms`: a quarter of the time after which unposted blocks can be
/// reorged out.
const MAX_IDLE_INTERVAL_MS: u64 = 6 * HOUR_MS;

/// `batcher.data`
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RawData {
    /// Uses calldata or blobs, whichever is cheaper at current L1 prices.
    Auto,
    /// Uses calldata for every batch that fits into it.
    Calldata,
    /// Uses EIP-4844 blobs.
    Blobs,
    /// Uses Celestia. All validators need a `[celestia]` section.
    Celestia,
}

/// `[batcher]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawBatcher {
    /// Whether this node sends L1 transactions. These post batches, submit slashing evidence,
    /// unjail its validator and keep the validator's seat after a halt. The node signs batch
    /// checkpoints, signals for forks and responds to requests for removals either way.
    pub enabled: bool,
    /// Maximum time between batches while there are unposted blocks, in milliseconds. It must be
    /// the same on all validators. Above 20 minutes, forced transactions and deposits are late and
    /// raise an alert. To save fees on a quiet chain, set `idle_interval_ms` instead. On a chain
    /// with `config.fees`, a batch whose transactions have used less than `batchGas` waits for
    /// `idleIntervalMs` of the genesis if that is longer.
    pub interval_ms: u64,
    /// Maximum time between batches while all blocks are empty, in milliseconds, up to six hours.
    /// It must be the same on all validators. The default is `interval_ms`. The first batch of each
    /// epoch except the first does not wait for this interval. On a chain with `config.fees`, empty
    /// blocks wait for `idleIntervalMs` of the genesis if that is longer.
    pub idle_interval_ms: Option<u64>,
    /// Maximum size of a batch, and therefore of a block, in bytes. It must be at least 80000 and
    /// the same on all validators. The default is the capacity of `max_blobs` blobs, or 100000 if
    /// `max_blobs` is 0.
    pub max_data_bytes: Option<usize>,
    /// Maximum number of EIP-4844 blobs per batch, from 0 to 16. One L1 transaction carries up to
    /// six blobs. With 0 the node posts everything as calldata.
    pub max_blobs: usize,
    /// Maximum number of this node's batch transactions that are pending on L1 at the same time,
    /// from 1 to 8.
    pub max_in_flight: usize,
    /// Where the node publishes batch data for data availability (DA).
    pub data: RawData,
    /// Makes `data = "auto"` choose by size instead of price. Batches up to this size in bytes use
    /// calldata, and larger batches use blobs.
    pub max_calldata_bytes: Option<usize>,
    /// Blob proof format that the node tries first: `"eip7594"` (Ethereum since Osaka) or `"eip4844"`.
    /// If L1 rejects it, the node switches to the other.
    #[schemars(with = "String")]
    pub blob_form: BlobForm,
    /// Backlog of unposted blocks, in bytes, from which this proposer ends a block exactly where
    /// the batch is full. This fills the blobs but delays some transactions by one block. With 0
    /// the proposer always does so.
    pub fill_from_bytes: usize,
    /// Backlog of blocks not yet accepted on L1, in bytes, at which DA throttling starts. Above
    /// this size the proposer builds smaller blocks. At twice this size it includes no mempool
    /// transactions.
    pub max_unposted_bytes: usize,
    /// Time without an accepted batch after which the node rejects client transactions, in
    /// milliseconds of L1 time. This protects users, because unposted blocks can be reorged out one
    /// day after the last batch. The default is twelve hours, or `interval_ms` plus one hour if
    /// that is longer. If the contract's `haltTimeout` is shorter than a day, the node uses at most
    /// five sixths of `haltTimeout`.
    pub max_unposted_ms: Option<u64>,
    /// Time after which the next validator in the schedule posts a batch that is still missing on
    /// L1, in milliseconds. If five L1 blocks take longer, the validator waits for them, up to one
    /// minute.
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
    /// Validates `[batcher]`. Posting is enabled only on a chain that `settles` on L1.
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
                "empty blocks would be posted more often than blocks with transactions",
            );
            self.millis("batcher.idle_interval_ms", idle, 100, MAX_IDLE_INTERVAL_MS)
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

    /// Validates the backlog size at which DA throttling starts.
    pub(super) fn max_unposted_bytes(&mut self, raw: &RawBatcher) -> usize {
        let bytes = raw.max_unposted_bytes;
        self.count("batcher.max_unposted_bytes", bytes, 1 << 20, 1 << 34)
    }

    /// Validates the time without an accepted batch after which the node rejects transactions.
    pub(super) fn max_unposted_time(&mut self, raw: &RawBatcher) -> Duration {
        match raw.max_unposted_ms {
            Some(given) => {
                let pause = raw.idle_interval_ms.unwrap_or(raw.interval_ms);
                if given <= pause {
                    self.remarks.push(format!(
                        "batcher.max_unposted_ms = {given} is not above the batch interval of \
                         {pause} ms, so the node would reject transactions on a healthy chain"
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
                self.problem("batcher.max_calldata_bytes applies only with data = \"auto\"".into());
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
                        "batcher.data = \"celestia\" needs the section [celestia] with the URL of \
                         a Celestia node, on this node and on all other validators"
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
    use crate::checker::{ConfigProblems, checked};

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
