//! Fees of settlement transactions.

use alloy::primitives::U128;

use crate::{L1Block, L1Client, L1Error, TxError, unless_refused};

/// One gwei in wei.
const GWEI: u128 = 1_000_000_000;
/// The smallest tip in wei per gas that geth's blocks take: 0.001 gwei.
const MIN_TIP: u128 = GWEI / 1_000;
/// The smallest fee cap in wei per blob gas that pools take in practice. What is not needed of it is not paid.
pub const MIN_BLOB_FEE: u128 = GWEI;
/// The most that gas limit times fee cap may be on a default geth or reth: one ether.
pub const MAX_TRANSACTION_FEE: u128 = GWEI * GWEI;
/// Blocks whose tips are looked at.
const HISTORY: u64 = 5;

/// Limits of the fees a node pays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeePolicy {
    /// Smallest tip in wei per gas.
    pub min_tip: u128,
    /// Largest fee cap in wei per gas; above it the node waits.
    pub max_fee: u128,
    /// Largest fee cap in wei per blob gas; above it the node waits.
    pub max_blob_fee: u128,
}

impl FeePolicy {
    /// A command pays any base fee, because its user has asked for the transaction now.
    pub const OF_COMMANDS: Self = Self { min_tip: MIN_TIP, max_fee: u128::MAX, max_blob_fee: 0 };
}

impl Default for FeePolicy {
    /// Tip from 0.001 gwei, fee caps up to 500 gwei.
    fn default() -> Self {
        Self { min_tip: MIN_TIP, max_fee: 500 * GWEI, max_blob_fee: 500 * GWEI }
    }
}

/// Fees of one transaction in wei per gas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fees {
    /// Priority fee.
    pub tip: u128,
    /// Fee cap.
    pub cap: u128,
    /// Fee cap in wei per blob gas; none for a transaction without blobs.
    pub blob_cap: Option<u128>,
}

/// What the settlement chain charges now, in wei per gas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prices {
    /// Base fee and a usual tip.
    pub gas: u128,
    /// Blob base fee; the highest number where the policy forbids it, so that everything else is cheaper.
    pub blob_gas: u128,
    /// Whether gas is counted by the rules of Amsterdam.
    pub is_amsterdam: bool,
}

impl Prices {
    /// The prices of the next block, near enough.
    ///
    /// # Errors
    /// When the chain cannot be asked.
    pub(super) async fn now(client: &L1Client, policy: &FeePolicy) -> Result<Self, L1Error> {
        let latest = client.latest_block().await?;
        let tip = usual_tip(client, policy).await?;
        let blob_gas = client.blob_base_fee().await?;
        Ok(Self {
            gas: base_fee(&latest).saturating_add(tip),
            blob_gas: if blob_gas > policy.max_blob_fee { u128::MAX } else { blob_gas },
            is_amsterdam: latest.is_amsterdam,
        })
    }
}

pub(super) fn base_fee(block: &L1Block) -> u128 {
    block.base_fee.unwrap_or_default().into()
}

async fn usual_tip(client: &L1Client, policy: &FeePolicy) -> Result<u128, L1Error> {
    let history = match client.fee_history(HISTORY, 50.0).await {
        Ok(history) => history.reward.unwrap_or_default(),
        // Not every endpoint keeps it; the smallest tip is then enough to be bumped from.
        Err(L1Error::Rpc { .. }) => Vec::new(),
        Err(other) => return Err(other),
    };
    let mut tips: Vec<u128> = history.iter().filter_map(|block| block.first().copied()).collect();
    tips.sort_unstable();
    let usual = tips.get(tips.len() / 2).copied().unwrap_or_default();
    Ok(usual.max(policy.min_tip).min(policy.max_fee))
}

/// Returns the tip that the endpoint suggests, or 0 if it suggests none. Some endpoints reject less.
pub(super) async fn asked_tip(client: &L1Client) -> Result<u128, L1Error> {
    let tip: Option<U128> = unless_refused(client.request("eth_maxPriorityFeePerGas", ()).await)?;
    Ok(tip.unwrap_or_default().to())
}

/// A fee cap with room for the base fee to double, as far as the limit allows that.
fn cap_for(base: u128, tip: u128, limit: u128) -> u128 {
    let price = base.saturating_add(tip);
    price.saturating_add(base).min(limit).max(price)
}

impl Fees {
    /// Returns the fees for a transaction with this gas limit: a usual tip, and room for both base
    /// fees to double. The room never takes the transaction above [`MAX_TRANSACTION_FEE`].
    ///
    /// # Errors
    /// When the chain cannot be asked.
    pub async fn suggested(
        client: &L1Client,
        policy: &FeePolicy,
        gas: u64,
        with_blobs: bool,
    ) -> Result<Self, L1Error> {
        let base = base_fee(&client.latest_block().await?);
        let tip = usual_tip(client, policy).await?;
        let blob_cap = match with_blobs {
            true => Some(
                cap_for(client.blob_base_fee().await?, 0, policy.max_blob_fee).max(MIN_BLOB_FEE),
            ),
            false => None,
        };
        let limit = policy.max_fee.min(MAX_TRANSACTION_FEE / u128::from(gas.max(1)));
        Ok(Self { tip, cap: cap_for(base, tip, limit), blob_cap })
    }

    /// Fees that replace a transaction with fees `old`: pools ask for at least a tenth more of
    /// everything, rounded up, and for twice as much when there are blobs.
    #[must_use]
    pub fn replacing(self, old: Self) -> Self {
        let more = |fee: u128| match old.blob_cap {
            Some(_) => fee.saturating_mul(2).max(1),
            None => fee.saturating_add(fee.div_ceil(10)).saturating_add(1),
        };
        let tip = self.tip.max(more(old.tip));
        let blob_cap = match (self.blob_cap, old.blob_cap) {
            (Some(now), Some(old)) => Some(now.max(more(old))),
            (now, _) => now,
        };
        Self { tip, cap: self.cap.max(more(old.cap)).max(tip), blob_cap }
    }

    /// Raises the tip until the effective gas price at base fee `base` is a tenth above that of
    /// `old`. Besu requires this of a replacement.
    pub(super) fn outbidding(self, old: Self, base: u128) -> Self {
        let step = base.saturating_add(old.tip).div_ceil(10).saturating_add(1);
        let tip = self.tip.max(old.tip.saturating_add(step));
        Self { tip, cap: self.cap.max(tip), ..self }
    }

    /// Whether none is below that of `other`.
    pub(super) fn cover(self, other: Self) -> bool {
        self.tip >= other.tip && self.cap >= other.cap && self.blob_cap >= other.blob_cap
    }

    /// Whether the policy allows them.
    ///
    /// # Errors
    /// [`TxError::FeeLimit`] with both numbers.
    pub const fn check(self, policy: &FeePolicy) -> Result<Self, TxError> {
        if self.cap > policy.max_fee {
            return Err(TxError::FeeLimit { needed: self.cap, limit: policy.max_fee });
        }
        if let Some(needed) = self.blob_cap
            && needed > policy.max_blob_fee
        {
            return Err(TxError::BlobFeeLimit { needed, limit: policy.max_blob_fee });
        }
        Ok(self)
    }
}

/// Gas that a transaction with this input needs whatever it does (EIP-7623): 21,000 and 10 per
/// token, a zero byte being one and any other four.
#[must_use]
pub(super) fn calldata_floor(input: &[u8]) -> u64 {
    let zeros = input.iter().filter(|byte| **byte == 0).count();
    let tokens = zeros + (input.len() - zeros) * 4;
    21_000 + 10 * tokens as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replacement_pays_a_tenth_more_of_both() {
        let old = Fees { tip: GWEI, cap: 3 * GWEI, blob_cap: None };
        let cheap = Fees { tip: 1, cap: 2, blob_cap: None };
        let bumped = cheap.replacing(old);
        assert!(bumped.tip * 10 >= old.tip * 11 && bumped.cap * 10 >= old.cap * 11, "{bumped:?}");
        let dear = Fees { tip: 5 * GWEI, cap: 50 * GWEI, blob_cap: None };
        assert_eq!(dear.replacing(old), dear);
        let zero = Fees { tip: 0, cap: 0, blob_cap: None };
        assert!(zero.replacing(zero).cap >= 1);
    }

    #[test]
    fn a_price_up_to_the_limit_is_offered() {
        let caps = [10, 49, 50, 99, 100].map(|base| cap_for(base, 1, 100));
        assert_eq!(caps, [21, 99, 100, 100, 101]);
    }

    #[test]
    fn fees_above_the_limit_are_not_paid() {
        let policy = FeePolicy { min_tip: 1, max_fee: 10, max_blob_fee: 5 };
        assert!(Fees { tip: 1, cap: 10, blob_cap: None }.check(&policy).is_ok());
        assert!(matches!(
            Fees { tip: 1, cap: 11, blob_cap: None }.check(&policy),
            Err(TxError::FeeLimit { needed: 11, limit: 10 })
        ));
        assert!(Fees { tip: 1, cap: 10, blob_cap: Some(5) }.check(&policy).is_ok());
        assert!(matches!(
            Fees { tip: 1, cap: 10, blob_cap: Some(6) }.check(&policy),
            Err(TxError::BlobFeeLimit { needed: 6, limit: 5 })
        ));
    }

    #[test]
    fn a_replacement_with_blobs_pays_twice_as_much_of_everything() {
        let old = Fees { tip: GWEI, cap: 3 * GWEI, blob_cap: Some(2 * GWEI) };
        let now = Fees { tip: 1, cap: 2, blob_cap: Some(3) };
        let twice = Fees { tip: 2 * GWEI, cap: 6 * GWEI, blob_cap: Some(4 * GWEI) };
        assert_eq!(now.replacing(old), twice);
        let dear = Fees { tip: 9 * GWEI, cap: 50 * GWEI, blob_cap: Some(70 * GWEI) };
        assert_eq!(dear.replacing(old), dear);
    }

    #[test]
    fn the_floor_counts_tokens() {
        assert_eq!(calldata_floor(&[]), 21_000);
        assert_eq!(calldata_floor(&[0, 1, 0]), 21_000 + 10 * 6);
    }
}
