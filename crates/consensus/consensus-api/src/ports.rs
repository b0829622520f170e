//! Ports between services of the node that may not know each other.

use alloy_primitives::{Address, B256};
use ande_primitives::{Height, NodeId};
use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::broadcast;

/// The three heads that ordinary clients know as `latest`, `safe` and `finalized`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Heads {
    /// Certified by the committee.
    pub latest: Height,
    /// Its batch is on the settlement chain, deep enough.
    pub safe: Height,
    /// Its batch is in a final settlement block.
    pub finalized: Height,
}

/// Why a transaction was not taken. Messages are geth's where geth has one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The transaction is wrong; sending it elsewhere does not help.
    #[error("{0}")]
    Rejected(String),
    /// This node cannot take it now; another node may.
    #[error("{0}")]
    Unavailable(String),
}

/// Why a node rejects every transaction of its clients. The messages are public.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IngressClosed {
    /// Validators accept gossip only from each other.
    #[error("this node belongs to no registered validator")]
    Unregistered,
    /// A new era could reorg out the blocks that are not posted.
    #[error("as far as this node knows, L1 has accepted no batch for {minutes} minutes")]
    PostingStalled {
        /// Age of the last accepted batch.
        minutes: u64,
        /// Whether the node reads L1 now. Otherwise there may be a newer batch.
        reads_l1: bool,
    },
    /// The node acknowledges a transaction only after it has written the transaction to disk.
    #[error("the mempool journal cannot be written")]
    JournalUnwritable,
    /// The node relays transactions, and has nobody to relay them to.
    #[error("no validator responds to relayed transactions")]
    NoValidator,
}

/// Where the consensus engine of another node listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAddress {
    /// Identity that a connection must prove: nobody else is accepted at the address.
    pub node_id: NodeId,
    /// Key that it votes with.
    pub signer: Address,
    /// `host:port`.
    pub address: String,
}

/// Size of the pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PoolStatus {
    /// Transactions that can follow each other from the chain's next nonces on and are paid for,
    /// whatever the base fee.
    pub pending: usize,
    /// Transactions that wait for an earlier nonce or for funds.
    pub queued: usize,
    /// Size of all in bytes.
    pub bytes: usize,
}

/// A transaction in the pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PooledEntry {
    /// Account that signed it.
    pub sender: Address,
    /// Its nonce.
    pub nonce: u64,
    /// Its EIP-2718 bytes.
    pub raw: Bytes,
    /// Whether it could be in the next block; otherwise it waits for an earlier nonce, for funds or
    /// for a lower base fee.
    pub executable: bool,
}

/// Takes signed transactions.
#[async_trait]
pub trait TransactionIngress: Send + Sync + 'static {
    /// Checks, journals and gossips a transaction of a client; returns its hash once it is durable
    /// here. A duplicate is success. What has begun goes on when the caller stops waiting.
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError>;

    /// Returns why [`Self::submit`] rejects every transaction now, if it does.
    fn closed(&self) -> Option<IngressClosed> {
        None
    }

    /// The way for many transactions of a client; none where they are passed on one by one.
    fn lists(&self) -> Option<&dyn ListIngress> {
        None
    }

    /// Validates and admits transactions that another validator has acknowledged to its clients.
    /// Returns one outcome for each, in order.
    async fn submit_from(&self, peer: NodeId, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>>;

    /// A transaction that is in the pool and in no block.
    fn pending(&self, hash: B256) -> Option<Bytes>;

    /// Size of the pool.
    fn status(&self) -> PoolStatus;

    /// Transactions in the pool, of one sender or of all, ascending by sender and nonce.
    fn content(&self, sender: Option<Address>) -> Vec<PooledEntry> {
        let _ = sender;
        Vec::new()
    }

    /// First nonce from `nonce` on for which the pool has no transaction of the sender.
    fn next_nonce(&self, sender: Address, nonce: u64) -> u64 {
        let mut next = nonce;
        for entry in self.content(Some(sender)) {
            if entry.nonce == next {
                next = next.saturating_add(1);
            }
        }
        next
    }

    /// Hashes of transactions as the pool takes them; none when the pool does not tell.
    fn arrivals(&self) -> Option<broadcast::Receiver<B256>> {
        None
    }
}

/// Takes many transactions of a client for less than each alone.
#[async_trait]
pub trait ListIngress: Send + Sync {
    /// What [`TransactionIngress::submit`] says of each, in order.
    async fn submit_all(&self, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>>;
}

/// What the batch that is not cut yet can hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchRoom {
    /// Last height of the batch before.
    pub after: Height,
    /// Bytes of all its blocks, if they compress as the last ones did.
    pub bytes: usize,
}
