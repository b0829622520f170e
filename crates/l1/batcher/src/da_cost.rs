//! What it costs to post the data of a batch in calldata, and in blobs.

use ande_batch_codec::{BLOB_DATA_BYTES, blobs_for};
use ande_l1::Prices;
use ande_primitives::{DaKind, Signature};

/// Gas of a posting without its data and signatures, and of each signature (`contracts/GAS.md`).
const POSTING_GAS: u64 = 95_900;
const SIGNATURE_GAS: u64 = 4_600;
/// Gas of each blob besides its blob gas.
const BLOB_GAS: u64 = 690;
/// EIP-4844.
pub(crate) const GAS_PER_BLOB: u64 = 131_072;
/// EIP-7623: a zero byte is a token, any other are four. A transaction pays for its execution and 4
/// a token, but never less than for 10 a token.
const TOKEN_GAS: u64 = 4;
const FLOOR_TOKEN_GAS: u64 = 10;
const INTRINSIC_GAS: u64 = 21_000;
/// Tokens of a signature, and of everything besides data and signatures.
const SIGNATURE_TOKENS: u64 = 256;
const OTHER_TOKENS: u64 = 1_100;
/// EIP-7976, since Amsterdam: a transaction never pays less than for so much gas a byte.
const FLOOR_BYTE_GAS: u64 = 64;
/// EIP-8037, since Amsterdam: the additional gas of the storage slot that each batch fills.
const AMSTERDAM_SLOT_GAS: u64 = 97_920 - 20_000;
/// Bytes of everything besides data and signatures: selector and 28 words.
const OTHER_BYTES: u64 = 900;
/// What the contract pays for a word of calldata: copied into memory and hashed.
const WORD_GAS: u64 = 12;
/// A report adds one part in this many to the gas of a batch. The figures above are those of the
/// cheapest batch, and a batch with a new term or with several blobs takes a little more.
const GAS_MARGIN: u64 = 20;

/// What the cost of posting data depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DaCost {
    /// Bytes of data.
    bytes: usize,
    /// Zero bytes among them.
    zeros: usize,
    /// Signatures of the certificate.
    signatures: usize,
}

impl DaCost {
    /// That of data with a certificate of so many signatures.
    #[must_use]
    pub fn new(data: &[u8], signatures: usize) -> Self {
        let zeros = data.iter().filter(|byte| **byte == 0).count();
        Self { bytes: data.len(), zeros, signatures }
    }

    /// Returns the cost of compressed data of which only the size is known.
    pub(crate) const fn of_size(bytes: usize, signatures: usize) -> Self {
        Self { bytes, zeros: 0, signatures }
    }

    /// Returns the fixed cost of a batch and the cost of each byte, in wei (rule F2). A blob gas price
    /// of zero stands for an L1 without blobs.
    pub(crate) fn per_batch_and_byte(signatures: usize, prices: &Prices) -> (u128, u128) {
        let (slot_gas, byte_gas) = match prices.is_amsterdam {
            true => (AMSTERDAM_SLOT_GAS, FLOOR_BYTE_GAS),
            false => (0, 4 * FLOOR_TOKEN_GAS),
        };
        let gas = Self::of_size(0, signatures).posting_gas() + BLOB_GAS + slot_gas;
        let gas = gas + gas / GAS_MARGIN;
        let blob = prices.blob_gas.saturating_mul(GAS_PER_BLOB.into());
        let byte = match blob {
            0 => prices.gas.saturating_mul(byte_gas.into()),
            _ => blob.div_ceil(BLOB_DATA_BYTES as u128),
        };
        (prices.gas.saturating_mul(gas.into()).saturating_add(blob), byte)
    }

    /// Returns the wei that the cheaper place would have saved, compared with `place`.
    pub(crate) fn overpaid(&self, place: DaKind, prices: &Prices) -> u128 {
        match place {
            DaKind::Calldata => self.in_calldata(prices).saturating_sub(self.wei(prices)),
            DaKind::Blobs => self.in_blobs(prices).saturating_sub(self.wei(prices)),
            DaKind::Celestia => 0,
        }
    }

    /// Wei for the data in calldata.
    fn in_calldata(&self, prices: &Prices) -> u128 {
        let signatures = self.signatures as u64;
        let others = self.bytes.saturating_sub(self.zeros) as u64;
        let tokens = self.zeros as u64 + 4 * others;
        let words = (self.bytes as u64).div_ceil(32);
        let executed = self.posting_gas() + TOKEN_GAS * tokens + WORD_GAS * words;
        let floor = if prices.is_amsterdam {
            FLOOR_BYTE_GAS
                * ((self.bytes + Signature::BYTES * self.signatures) as u64 + OTHER_BYTES)
        } else {
            FLOOR_TOKEN_GAS * (tokens + SIGNATURE_TOKENS * signatures + OTHER_TOKENS)
        };
        let least = INTRINSIC_GAS + floor;
        prices.gas.saturating_mul(executed.max(least).into())
    }

    /// Wei for the data in blobs.
    fn in_blobs(&self, prices: &Prices) -> u128 {
        let blobs = blobs_for(self.bytes) as u64;
        let executed = self.posting_gas() + BLOB_GAS * blobs;
        let paid = prices.gas.saturating_mul(executed.into());
        paid.saturating_add(prices.blob_gas.saturating_mul((GAS_PER_BLOB * blobs).into()))
    }

    /// Wei for a posting in the cheaper place that takes the data.
    #[must_use]
    pub fn wei(&self, prices: &Prices) -> u128 {
        match self.cheaper(prices) {
            DaKind::Calldata if self.bytes <= crate::MAX_CALLDATA_BYTES => self.in_calldata(prices),
            _ => self.in_blobs(prices),
        }
    }

    /// The cheaper place; calldata, which stays for ever, when they cost the same.
    pub(crate) fn cheaper(&self, prices: &Prices) -> DaKind {
        if self.in_blobs(prices) < self.in_calldata(prices) {
            DaKind::Blobs
        } else {
            DaKind::Calldata
        }
    }

    const fn posting_gas(&self) -> u64 {
        POSTING_GAS + SIGNATURE_GAS * self.signatures as u64
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const GWEI: u128 = 1_000_000_000;

    fn data(bytes: usize) -> DaCost {
        DaCost { bytes, zeros: bytes / 256, signatures: 3 }
    }

    #[test]
    fn the_costs_are_those_that_were_measured() {
        let one = Prices { gas: 1, blob_gas: 0, is_amsterdam: false };
        // 10 kB and 50 kB of random data in calldata with three validators: 440k and 2.03M gas.
        let cost = |bytes: usize| DaCost { bytes, zeros: 0, signatures: 3 }.in_calldata(&one);
        assert_eq!((cost(10_000) / 1_000, cost(50_000) / 10_000), (439, 203));
        // Four bytes, and one blob and six, with three validators and with a hundred: GAS.md.
        let near = |cost: u128, measured: u128| cost.abs_diff(measured) * 100 < measured;
        assert!(near(cost(4), 109_633));
        let blobs = |blobs: usize, signatures: usize| {
            DaCost { bytes: blobs * 130_048, zeros: 0, signatures }.in_blobs(&one)
        };
        assert!(near(blobs(1, 3), 110_323) && near(blobs(6, 3), 113_727));
        assert!(near(blobs(1, 67), 403_972) && near(blobs(6, 67), 407_342));
    }

    #[test]
    fn price_and_size_decide() {
        let at = |gas, blob_gas| Prices { gas, blob_gas, is_amsterdam: false };
        // Blobs that cost next to nothing, for all but the smallest batches.
        let cheap = at(20 * GWEI, 1);
        assert_eq!(data(40).cheaper(&cheap), DaKind::Calldata);
        assert_eq!(data(2_000).cheaper(&cheap), DaKind::Blobs);
        assert_eq!(data(100_000).cheaper(&cheap), DaKind::Blobs);
        // As dear as gas: a blob is worth it from some 5 kB on.
        let same = at(20 * GWEI, 20 * GWEI);
        assert_eq!(data(2_000).cheaper(&same), DaKind::Calldata);
        assert_eq!(data(10_000).cheaper(&same), DaKind::Blobs);
        // A hundred times as dear.
        let dear = at(GWEI, 100 * GWEI);
        assert_eq!(data(100_000).cheaper(&dear), DaKind::Calldata);
        // Signatures hide a part of the data under the floor, so calldata is cheaper for longer.
        let small = DaCost { signatures: 3, ..data(6_000) };
        let large = DaCost { signatures: 43, ..data(6_000) };
        let prices = at(GWEI, GWEI);
        assert_eq!(small.cheaper(&prices), DaKind::Blobs);
        assert_eq!(large.cheaper(&prices), DaKind::Calldata);
    }

    #[test]
    fn every_byte_costs_the_same_since_amsterdam() {
        let before = Prices { gas: 1, blob_gas: 0, is_amsterdam: false };
        let since = Prices { is_amsterdam: true, ..before };
        let zeros = DaCost { bytes: 50_000, zeros: 50_000, signatures: 3 };
        let others = DaCost { zeros: 0, ..zeros };
        let (cheap, dear) = (zeros.in_calldata(&before), others.in_calldata(&before));
        assert!(dear > 3 * cheap, "{cheap} {dear}");
        let floor = 21_000 + 64 * (50_000 + 3 * 65 + 900);
        assert_eq!((zeros.in_calldata(&since), others.in_calldata(&since)), (floor, floor));
    }

    fn any_data() -> impl Strategy<Value = DaCost> {
        (1usize..780_288, 0usize..=100, 1usize..=100).prop_map(|(bytes, percent, signatures)| {
            DaCost { bytes, zeros: bytes * percent / 100, signatures }
        })
    }

    fn any_prices() -> impl Strategy<Value = Prices> {
        (0u32..80, 0u32..80, 0..1_000u128, 0..1_000u128, any::<bool>()).prop_map(
            |(left, right, gas, blob_gas, is_amsterdam)| Prices {
                gas: gas << left,
                blob_gas: blob_gas << right,
                is_amsterdam,
            },
        )
    }

    proptest! {
        #[test]
        fn dearer_blobs_are_never_a_reason_for_blobs(
            data in any_data(), prices in any_prices(), more in any::<u64>(),
        ) {
            let dearer = Prices { blob_gas: prices.blob_gas.saturating_add(more.into()), ..prices };
            if data.cheaper(&prices) == DaKind::Calldata {
                prop_assert_eq!(data.cheaper(&dearer), DaKind::Calldata);
            }
        }

        #[test]
        fn dearer_gas_is_never_a_reason_for_calldata(
            data in any_data(), prices in any_prices(), factor in 1u128..1_000,
        ) {
            let dearer = Prices { gas: prices.gas * factor, ..prices };
            if data.cheaper(&prices) == DaKind::Blobs {
                prop_assert_eq!(data.cheaper(&dearer), DaKind::Blobs);
            }
        }

        #[test]
        fn only_the_ratio_of_the_prices_counts(
            data in any_data(), gas in 1u128..1 << 50, blob_gas in 1u128..1 << 50,
            factor in 1u128..1 << 30,
        ) {
            let prices = Prices { gas, blob_gas, is_amsterdam: false };
            let scaled =
                Prices { gas: gas * factor, blob_gas: blob_gas * factor, is_amsterdam: false };
            prop_assert_eq!(data.cheaper(&prices), data.cheaper(&scaled));
        }

        #[test]
        fn zero_bytes_make_calldata_cheaper(data in any_data(), gas in 1u128..1 << 60) {
            let prices = Prices { gas, blob_gas: 1, is_amsterdam: false };
            let zeros = DaCost { zeros: data.bytes, ..data };
            prop_assert!(zeros.in_calldata(&prices) <= data.in_calldata(&prices));
            prop_assert_eq!(zeros.in_blobs(&prices), data.in_blobs(&prices));
        }

        #[test]
        fn no_price_is_too_high(data in any_data(), gas in any::<u128>(), blob_gas in any::<u128>()) {
            let prices = Prices { gas, blob_gas, is_amsterdam: false };
            let _ = data.cheaper(&prices);
        }
    }

    #[test]
    fn reported_costs_follow_blobs_calldata_and_amsterdam() {
        let costs = |blob_gas, is_amsterdam| {
            DaCost::per_batch_and_byte(3, &Prices { gas: 1_000, blob_gas, is_amsterdam })
        };
        assert_eq!(costs(500, false), (115_909_000 + 131_072 * 500, 504));
        assert_eq!(costs(0, false), (115_909_000, 40_000));
        assert_eq!(costs(0, true), (197_725_000, 64_000));
    }
}
