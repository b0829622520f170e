//! Entry points for `ande-fuzz`.

use std::sync::Arc;

use alloy_primitives::{Bytes, keccak256};
use ande_telemetry::Counter;
use ande_txpool::{PooledTransaction, SigningChain};

use super::signers::{Arrived, Found, Recovered, Signers};
use crate::network::hinted;

/// Checks a gossiped list as a node with sender hints does. Returns each transaction without its hint, and the result.
#[must_use]
pub fn check_gossip(
    list: Vec<Bytes>,
    chain: SigningChain,
    confirmed: Counter,
) -> Vec<(Bytes, Recovered)> {
    let signers = Signers { cache: Arc::default(), chain, uses_hints: true, confirmed };
    let arrived = list.into_iter().map(hinted::split);
    let arrived: Vec<_> =
        arrived.map(|(raw, hint)| Arrived { hint, ..Arrived::new(keccak256(&raw), raw) }).collect();
    let raws: Vec<Bytes> = arrived.iter().map(|it| it.raw.clone()).collect();
    raws.into_iter().zip(signers.find(arrived).into_iter().map(Found::finish)).collect()
}

/// A transaction with its sender hint, as it is gossiped.
#[must_use]
pub fn gossip_entry(transaction: &PooledTransaction) -> Bytes {
    hinted::join(transaction)
}
