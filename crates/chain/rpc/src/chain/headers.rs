//! Ethereum headers with their hashes, and a cache of them.

use std::{num::NonZeroUsize, sync::Arc};

use alloy::{consensus::Header as EthHeader, rpc::types::Header};
use alloy_primitives::{B256, U256, keccak256};
use alloy_rlp::Decodable as _;
use lru::LruCache;
use parking_lot::Mutex;

use crate::RpcError;

/// Headers kept in memory, less than a kilobyte each.
const CACHED_HEADERS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(19_999);

/// Decodes the Ethereum header of a block.
pub(super) fn eth_header(mut execution: &[u8]) -> Result<EthHeader, RpcError> {
    EthHeader::decode(&mut execution).map_err(|error| {
        tracing::error!(%error, "a stored execution header cannot be decoded");
        RpcError::Internal("a stored block cannot be decoded")
    })
}

/// A header with its hash, and the time of its consensus header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sealed {
    pub(crate) hash: B256,
    pub(crate) header: EthHeader,
    pub(crate) timestamp_ms: u64,
}

impl Sealed {
    /// Seals the header of a block that has no consensus header: the genesis, or a simulated block.
    pub(crate) fn new(hash: B256, header: EthHeader) -> Arc<Self> {
        Arc::new(Self { hash, timestamp_ms: header.timestamp.saturating_mul(1_000), header })
    }

    pub(crate) fn from_block(block: &ande_primitives::Block) -> Result<Arc<Self>, RpcError> {
        let (hash, header) = (keccak256(&block.execution), eth_header(&block.execution)?);
        Ok(Arc::new(Self { hash, header, timestamp_ms: block.header.timestamp_ms }))
    }

    /// As `newHeads` and blocks show it.
    pub(crate) fn rpc_header(&self, size: Option<usize>) -> Header {
        Header {
            hash: self.hash,
            inner: self.header.clone(),
            total_difficulty: None,
            size: size.map(U256::from),
        }
    }
}

/// Headers by number. Certified blocks never change.
#[derive(Debug)]
pub(crate) struct HeaderCache(Mutex<LruCache<u64, Arc<Sealed>>>);

impl Default for HeaderCache {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(CACHED_HEADERS)))
    }
}

impl HeaderCache {
    pub(super) fn get(&self, number: u64) -> Option<Arc<Sealed>> {
        self.0.lock().get(&number).cloned()
    }

    pub(super) fn put(&self, sealed: &Arc<Sealed>) {
        self.0.lock().put(sealed.header.number, sealed.clone());
    }
}
