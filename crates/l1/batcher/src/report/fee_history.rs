//! The base fees and blob base fees of a range of L1 blocks.

use ande_l1::{L1Client, L1Error, unless_refused};

/// The prices of consecutive L1 blocks, in wei per gas. Blob fees come from `eth_feeHistory` because
/// the formula for them changes with L1's forks.
#[derive(Clone, Debug)]
pub(super) struct BaseFees {
    first: u64,
    gas: Vec<u128>,
    /// Empty, or zeros, on an L1 without blobs.
    blob_gas: Vec<u128>,
}

impl BaseFees {
    /// Returns `None` if the endpoints do not keep the history of all these blocks.
    pub(super) async fn read(
        client: &L1Client,
        first: u64,
        last: u64,
    ) -> Result<Option<Self>, L1Error> {
        let count = last + 1 - first;
        let history = unless_refused(client.base_fee_history(count, last).await)?;
        let is_whole = |it: &_| {
            let alloy::rpc::types::FeeHistory { oldest_block, base_fee_per_gas, .. } = it;
            *oldest_block == first && base_fee_per_gas.len() as u64 > count
        };
        Ok(history.filter(is_whole).map(|history| {
            // Each list ends with the price of the block after the range.
            let of_range = |fees: Vec<u128>| fees.into_iter().take(count as usize).collect();
            let (gas, blob_gas) = (history.base_fee_per_gas, history.base_fee_per_blob_gas);
            Self { first, gas: of_range(gas), blob_gas: of_range(blob_gas) }
        }))
    }

    /// Returns the mean base fee and the mean blob base fee.
    pub(super) fn means(&self) -> (u128, u128) {
        let mean = |fees: &[u128]| {
            let sum = fees.iter().fold(0u128, |sum, fee| sum.saturating_add(*fee));
            sum.div_ceil(self.gas.len() as u128)
        };
        (mean(&self.gas), mean(&self.blob_gas))
    }

    /// Returns the blob base fee of a block, if that block is in the range and has blobs.
    pub(super) fn blob_fee(&self, block: u64) -> Option<u128> {
        let index = usize::try_from(block.checked_sub(self.first)?).ok()?;
        self.blob_gas.get(index).copied().filter(|fee| *fee != 0)
    }
}
