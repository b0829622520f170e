//! The order inside blocks.

use alloy_primitives::B256;
use ande_execution::{Payload, PayloadError};
use ande_txpool::{Rank, TransactionSummary, check_order, order_by_tip};

/// The ordering rule for the transactions of a block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ordering {
    /// The order of the proposer's mempool: by tip, then round robin. Other validators cannot check
    /// it.
    #[default]
    Arrival,
    /// *Tip-descending, nonce-respecting*, see [`check_order`]: a proposal in another order is
    /// invalid. Must be the same on all validators.
    TipDescending,
}

/// Base fee in a payload's header, in wei per gas.
pub(crate) fn base_fee(payload: &Payload) -> Result<u128, PayloadError> {
    Ok(u128::from(payload.decode_header()?.base_fee_per_gas.unwrap_or_default()))
}

/// Puts the transactions of a block with this base fee into their order.
pub(crate) fn reorder<'a, T>(
    known: &[(B256, TransactionSummary)],
    transactions: &'a [T],
    base_fee: u128,
) -> impl Iterator<Item = &'a T> + use<'a, T> {
    let (ranks, ranked): (Vec<Rank>, Vec<&T>) = known
        .iter()
        .zip(transactions)
        .filter_map(|((hash, summary), it)| Some((summary.rank(*hash, base_fee)?, it)))
        .unzip();
    order_by_tip(&ranks).into_iter().map(move |index| ranked[index])
}

/// Checks the order of the transactions of a block with this base fee.
///
/// # Errors
/// Names the first transaction that is out of order.
pub(crate) fn validate_order(
    transactions: &[(B256, TransactionSummary)],
    base_fee: u128,
) -> Result<(), String> {
    let ranks = transactions
        .iter()
        .map(|(hash, summary)| {
            summary.rank(*hash, base_fee).ok_or_else(|| {
                format!(
                    "transaction {hash}: max fee per gas less than block base fee: maxFeePerGas: \
                     {}, baseFee: {base_fee}",
                    summary.max_fee_per_gas
                )
            })
        })
        .collect::<Result<Vec<Rank>, String>>()?;
    check_order(&ranks).map_err(|index| {
        format!(
            "transaction {} at index {index} is not the next one by tip and nonce",
            ranks[index].hash
        )
    })
}
