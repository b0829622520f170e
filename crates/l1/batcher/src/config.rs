//! Settings of the batcher, already checked by the node's configuration.

use std::time::Duration;

use ande_batch_codec::{BLOB_DATA_BYTES, BatchLimits, TRANSACTION_BLOBS, TRANSACTION_DATA_BYTES};
use ande_l1::BlobForm;
use ande_primitives::{DaKind, Signature};

/// Most bytes of data that go into calldata: pools take no transaction above 128 KiB.
pub const MAX_CALLDATA_BYTES: usize = 120_000;

/// Signatures that have room in a transaction beside so much data.
const ROOM_FOR_SIGNATURES: usize = 128;

/// Bytes of a blob in a transaction, with its commitment, versioned hash and 128 cell proofs.
const BLOB_WIRE_BYTES: usize = 137_400;
/// Bytes of a batch transaction without its data, with the signatures of the largest validator set.
const ENVELOPE_BYTES: usize = 24_000;

/// Maximum interval between two iterations of a loop when nothing changes.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Most transactions under way: half of what pools keep of one account.
pub const MAX_IN_FLIGHT: usize = 8;

/// How the place of data is chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DataChoice {
    /// What is cheaper when the batch is certified.
    #[default]
    Auto,
    /// Calldata, as long as it fits.
    Calldata,
    /// Blobs.
    Blobs,
    /// Calldata up to this size, blobs above.
    BySize(usize),
    /// A Celestia block, and only a pointer to it on the settlement chain.
    Celestia,
}

/// How batches are cut and posted.
///
/// `interval`, `idle_interval` and `max_data_bytes` decide where batches end. Every validator computes
/// the same cut and signs no other, so they must be equal on all validators of a chain; a node that differs says
/// so when it is asked to sign, and when it asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatcherConfig {
    /// Whether this node posts. It signs and follows batches in any case.
    pub enabled: bool,
    /// Span of block timestamps in one batch.
    pub interval: Duration,
    /// The same for blocks without transactions, if it differs.
    pub idle_interval: Option<Duration>,
    /// Most bytes of data in one batch.
    pub max_data_bytes: usize,
    /// What decides where the data goes.
    pub data: DataChoice,
    /// Most blobs of one batch; 0 posts everything as calldata.
    pub max_blobs: usize,
    /// Most transactions with batches of this node that wait for a settlement block at once.
    pub max_in_flight: usize,
    /// How the settlement chain wants blobs proved.
    pub blob_form: BlobForm,
    /// Time after which the next validator in schedule order posts a batch that the one before did
    /// not; at least five settlement blocks, as seen of late.
    pub takeover: Duration,
}

impl Default for BatcherConfig {
    fn default() -> Self {
        Self {
            enabled: true,
            interval: Duration::from_secs(10),
            idle_interval: None,
            max_data_bytes: TRANSACTION_DATA_BYTES,
            data: DataChoice::Auto,
            max_blobs: TRANSACTION_BLOBS,
            max_in_flight: 4,
            blob_form: BlobForm::default(),
            takeover: Duration::from_secs(5),
        }
    }
}

impl BatcherConfig {
    /// The interval at which a validator checks whether its turn has come. It is shorter than the
    /// takeover time that it measures.
    #[must_use]
    pub fn tick(&self) -> Duration {
        POLL_INTERVAL.min(self.takeover.max(Duration::from_millis(50)) / 2)
    }

    /// The rules that decide where batches end.
    #[must_use]
    pub fn cut_rules(&self) -> crate::CutRules {
        let ms = |interval: Duration| u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
        crate::CutRules {
            interval_ms: ms(self.interval),
            idle_interval_ms: ms(self.idle_interval.unwrap_or(self.interval)),
            max_data_bytes: self.max_data_bytes,
        }
    }

    /// Where data of this size goes whatever it costs; none when the prices decide. Validators sign
    /// any place, if the pointer is right for the data: the choice is the poster's, and an attempt
    /// with another one is another attempt.
    pub(crate) const fn fixed_place(&self, bytes: usize) -> Option<DaKind> {
        match self.data {
            // Never another place when it is out: batches wait, and blocks get smaller.
            DataChoice::Celestia => Some(DaKind::Celestia),
            _ if self.max_blobs == 0 => Some(DaKind::Calldata),
            _ if bytes > MAX_CALLDATA_BYTES => Some(DaKind::Blobs),
            DataChoice::Auto => None,
            DataChoice::BySize(most) if bytes > most => Some(DaKind::Blobs),
            DataChoice::BySize(_) | DataChoice::Calldata => Some(DaKind::Calldata),
            DataChoice::Blobs => Some(DaKind::Blobs),
        }
    }

    /// The same for a batch that so many validators may sign: their signatures are calldata too.
    pub(crate) const fn fixed_place_among(
        &self,
        bytes: usize,
        validators: usize,
    ) -> Option<DaKind> {
        let more = Signature::BYTES * validators.saturating_sub(ROOM_FOR_SIGNATURES);
        self.fixed_place(if bytes + more > MAX_CALLDATA_BYTES { bytes + more } else { bytes })
    }

    /// Whether a batch that is certified for one place must go to the other: the settlement chain would never take it
    /// there, or the operator has said since that it has no blobs.
    pub(crate) const fn must_leave(&self, place: DaKind, bytes: usize) -> bool {
        match place {
            DaKind::Calldata => bytes > MAX_CALLDATA_BYTES && self.max_blobs > 0,
            DaKind::Blobs => bytes <= MAX_CALLDATA_BYTES && self.max_blobs == 0,
            DaKind::Celestia => false,
        }
    }

    /// Whether batches go into blobs, or would if these were cheaper.
    #[must_use]
    pub const fn needs_blobs(&self) -> bool {
        self.enabled && self.allows_blobs()
    }

    /// Whether a node that posts with these settings can use blobs.
    #[must_use]
    pub const fn allows_blobs(&self) -> bool {
        let largest = self.fixed_place(self.max_data_bytes);
        !matches!(largest, Some(DaKind::Calldata | DaKind::Celestia))
    }

    /// Whether the largest batch has more blobs than one transaction carries. That counts also for a node that posts
    /// to Celestia or not at all: it makes blocks that others may have to post in blobs.
    #[must_use]
    pub const fn needs_staging(&self) -> bool {
        self.max_data_bytes > TRANSACTION_DATA_BYTES
    }

    /// Size in bytes of the largest JSON-RPC request with which this node posts a batch.
    #[must_use]
    pub fn max_request_bytes(&self) -> usize {
        let data = match self.fixed_place(self.max_data_bytes) {
            Some(DaKind::Celestia) => 0,
            Some(DaKind::Calldata) => self.max_data_bytes,
            Some(DaKind::Blobs) | None => {
                let blobs = self.max_data_bytes.div_ceil(BLOB_DATA_BYTES);
                blobs.min(TRANSACTION_BLOBS) * BLOB_WIRE_BYTES
            }
        };
        // JSON has two hexadecimal digits per byte.
        2 * (data + ENVELOPE_BYTES)
    }

    /// Transactions that a batch with so many bytes of data takes.
    pub(crate) fn transactions(&self, bytes: usize) -> u32 {
        match self.fixed_place(bytes) {
            Some(DaKind::Blobs) => bytes.div_ceil(TRANSACTION_DATA_BYTES).max(1) as u32,
            _ => 1,
        }
    }

    /// Most bytes of RLP-encoded transactions that a block may have so that a batch can hold it.
    /// Proposers must keep to it: a larger block can never be posted and stops the chain at the end
    /// of the next epoch.
    #[must_use]
    pub const fn max_block_transaction_bytes(&self, committee_size: usize) -> usize {
        BatchLimits { max_data_bytes: self.max_data_bytes, max_blocks: 1 }
            .max_block_transaction_bytes(committee_size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_configured_comes_before_prices() {
        use DaKind::{Blobs, Calldata};
        let place = |data: DataChoice, bytes: usize| {
            BatcherConfig { data, max_blobs: 6, ..BatcherConfig::default() }.fixed_place(bytes)
        };
        let size = DataChoice::BySize(100);
        assert_eq!((place(size, 100), place(size, 101)), (Some(Calldata), Some(Blobs)));
        assert_eq!(place(DataChoice::Auto, 100), None);
        assert_eq!(place(DataChoice::Blobs, 1), Some(Blobs));
        assert_eq!(place(DataChoice::Calldata, MAX_CALLDATA_BYTES), Some(Calldata));
        // No pool takes it otherwise.
        for choice in [DataChoice::Auto, DataChoice::Calldata, DataChoice::BySize(usize::MAX)] {
            assert_eq!(place(choice, MAX_CALLDATA_BYTES + 1), Some(Blobs));
        }
        let without_blobs = |data| {
            BatcherConfig { data, max_blobs: 0, ..BatcherConfig::default() }.fixed_place(100_000)
        };
        assert_eq!(without_blobs(DataChoice::Auto), Some(Calldata));
        assert_eq!(without_blobs(DataChoice::Celestia), Some(DaKind::Celestia));
        assert_eq!(place(DataChoice::Celestia, 700_000), Some(DaKind::Celestia));
        let needs = |data, max_blobs, enabled| {
            BatcherConfig { data, max_blobs, enabled, ..BatcherConfig::default() }.needs_blobs()
        };
        assert!(needs(DataChoice::Auto, 6, true) && needs(DataChoice::Calldata, 6, true));
        assert!(!needs(DataChoice::Auto, 6, false) && !needs(DataChoice::Auto, 0, true));
        assert!(!needs(DataChoice::Celestia, 6, true));
    }

    #[test]
    fn calldata_and_all_signatures_fit_into_what_pools_take() {
        /// Header, reports of skipped proposers, and the transaction around them.
        const REST: usize = 2_500;
        let config = BatcherConfig { data: DataChoice::Calldata, ..BatcherConfig::default() };
        for validators in 1..=ande_primitives::MAX_COMMITTEE {
            let fits = |bytes: &usize| {
                config.fixed_place_among(*bytes, validators) == Some(DaKind::Calldata)
            };
            let most = (0..=MAX_CALLDATA_BYTES).rev().find(fits).unwrap();
            assert!(
                most > 110_000 && most + 65 * validators + REST <= 128 << 10,
                "{validators}: {most}"
            );
        }
    }

    #[test]
    fn the_largest_request_follows_from_the_blobs_of_one_transaction() {
        let of = |data, max_blobs: usize| {
            let max_data_bytes = (max_blobs * BLOB_DATA_BYTES).max(100_000);
            BatcherConfig { data, max_blobs, max_data_bytes, ..BatcherConfig::default() }
                .max_request_bytes()
        };
        let sizes = [0, 3, 4, 6, 16].map(|blobs| of(DataChoice::Auto, blobs));
        assert_eq!(sizes, [248_000, 872_400, 1_147_200, 1_696_800, 1_696_800]);
        assert_eq!(of(DataChoice::Celestia, 6), 48_000);
    }

    #[test]
    fn every_six_blobs_take_a_transaction() {
        let of = |data| {
            let config = BatcherConfig { data, max_blobs: 16, ..BatcherConfig::default() };
            [0, 780_288, 780_289, 2_080_768].map(|bytes| config.transactions(bytes))
        };
        assert_eq!(of(DataChoice::Auto), [1, 1, 2, 3]);
        assert_eq!(of(DataChoice::Blobs), [1, 1, 2, 3]);
        assert_eq!(of(DataChoice::Celestia), [1; 4]);
    }
}
