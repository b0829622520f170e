//! Accounts that have at most one pending transaction each, and can replace it.

use std::{
    collections::HashMap,
    net::SocketAddr,
    time::{Duration, Instant},
};

use alloy::{
    consensus::TxEip1559,
    primitives::{Address, B256, Bytes, TxKind},
};
use ande_deploy::genesis::L2_CHAIN_ID;
use eyre::Result;

use crate::{
    http::{Connection, write_request},
    signed::Sender,
};

/// The fee cap as a multiple of the tip, so that a rising base fee excludes nothing.
const FEE_CAP: u128 = 10_000;

/// The recipient, the input and the gas limit of a transaction.
pub(super) type Call = (Address, Bytes, u64);

/// A group of accounts that send to one node.
pub(super) struct Accounts {
    senders: Vec<Sender>,
    connection: Connection,
    /// The tip and the time of each account's pending transaction.
    pending: Vec<Option<(u128, Instant)>>,
    /// The account and the gas limit of every version of the pending transactions.
    sent: HashMap<B256, (usize, u64)>,
}

impl Accounts {
    pub(super) async fn new(senders: &[Sender], address: SocketAddr) -> Result<Self> {
        let (senders, connection) = (senders.to_vec(), Connection::open(address).await?);
        Ok(Self { pending: vec![None; senders.len()], senders, connection, sent: HashMap::new() })
    }

    /// Returns the tip of each account's pending transaction.
    pub(super) fn tips(&self) -> impl Iterator<Item = (usize, Option<u128>)> {
        self.pending.iter().map(|pending| pending.map(|(tip, _)| tip)).enumerate()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.pending.iter().all(Option::is_none)
    }

    /// Sends or replaces the transaction of each account, with its tip. A rejected transaction counts
    /// as pending: the block with the one that it should replace may be on its way.
    pub(super) async fn send(&mut self, accounts: Vec<(usize, u128)>, call: &Call) -> Result<()> {
        let (to, input, gas_limit) = call;
        let mut batch = Vec::new();
        for (account, tip) in accounts {
            let Sender { key, nonce } = &self.senders[account];
            let transaction = TxEip1559 {
                chain_id: L2_CHAIN_ID,
                nonce: *nonce,
                gas_limit: *gas_limit,
                max_fee_per_gas: tip * FEE_CAP,
                max_priority_fee_per_gas: tip,
                to: TxKind::Call(*to),
                input: input.clone(),
                ..Default::default()
            };
            let signed = ande_devnet::sign(key, transaction)?;
            self.sent.insert(signed.hash, (account, *gas_limit));
            self.pending[account] = Some((tip, Instant::now()));
            batch.push(signed);
        }
        if !batch.is_empty() {
            let mut body = Vec::new();
            write_request(&mut body, &batch);
            self.connection.post(&body).await?;
        }
        Ok(())
    }

    /// Follows new blocks. Returns the gas limit and the latency of this group's transactions in them.
    pub(super) fn follow(&mut self, included: &[(B256, Instant)]) -> Vec<(u64, Duration)> {
        let own = included.iter().filter_map(|(hash, seen)| {
            let (account, gas_limit) = self.sent.remove(hash)?;
            self.senders[account].nonce += 1;
            let (_, sent) = self.pending[account].take()?;
            Some((gas_limit, seen.saturating_duration_since(sent)))
        });
        own.collect()
    }
}
