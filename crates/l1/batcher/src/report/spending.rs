//! The cost of an L1 transaction, as far as the fund refunds it.

use alloy::{
    consensus::Transaction as _,
    network::TransactionResponse as _,
    primitives::{Address, B256, Bytes},
};
use ande_l1::{L1Block, L1Client, L1Error, split_refund_tag};

use crate::da_cost::GAS_PER_BLOB;

/// A successful transaction in a final L1 block.
#[derive(Clone, Debug)]
pub(super) struct Spending {
    /// The account that its tag names, or else its sender.
    pub(super) beneficiary: Address,
    pub(super) to: Option<Address>,
    /// The input without the tag.
    pub(super) input: Bytes,
    pub(super) block: L1Block,
    /// Whether it has an access list or authorizations, with which a sender could raise its gas.
    pub(super) has_lists: bool,
    pub(super) gas: u64,
    /// The base fee and the tip that it paid.
    pub(super) gas_price: u128,
    pub(super) blobs: usize,
    pub(super) blob_gas_price: u128,
}

impl Spending {
    pub(super) async fn read(client: &L1Client, hash: B256, block: u64) -> Result<Self, L1Error> {
        let block = super::block(client, block).await?;
        let missing = || L1Error::UnknownBlock(format!("{} with transaction {hash}", block.number));
        let receipt = client.receipt(hash).await?.filter(|it| it.block_hash == Some(block.hash));
        let receipt = receipt.ok_or_else(missing)?;
        let position = receipt.transaction_index.unwrap_or_default();
        let transaction = client.mined_transaction(hash, block.number, position).await?;
        let transaction = transaction.ok_or_else(missing)?;
        let (input, tag) = split_refund_tag(transaction.input());
        Ok(Self {
            beneficiary: tag.unwrap_or(transaction.from()),
            to: transaction.to(),
            input: Bytes::copy_from_slice(input),
            block,
            has_lists: transaction.access_list().is_some_and(|list| !list.is_empty())
                || transaction.authorization_list().is_some(),
            gas: receipt.gas_used,
            gas_price: receipt.effective_gas_price,
            blobs: transaction.blob_versioned_hashes().map_or(0, <[_]>::len),
            blob_gas_price: receipt.blob_gas_price.unwrap_or_default(),
        })
    }

    /// Returns the price per gas that is refunded: the base fee, and the tip up to `max_tip`.
    pub(super) fn refunded_price(&self, max_tip: u64) -> u128 {
        let base_fee = u128::from(self.block.base_fee.unwrap_or_default());
        self.gas_price.min(base_fee + u128::from(max_tip))
    }

    /// Returns the wei for the gas and for at most `blobs` blobs.
    pub(super) fn cost(&self, max_tip: u64, blobs: usize) -> u128 {
        let blob_gas = u128::from(GAS_PER_BLOB) * self.blobs.min(blobs) as u128;
        let gas = self.refunded_price(max_tip).saturating_mul(self.gas.into());
        gas.saturating_add(self.blob_gas_price.saturating_mul(blob_gas))
    }
}
