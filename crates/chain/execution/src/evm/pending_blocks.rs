//! Results of the blocks that were executed on the head, whether built here or proposed by others.
//! They compete for the next height until one of them is committed.

use std::{
    num::NonZeroUsize,
    sync::{Arc, OnceLock},
};

use alloy_consensus::Header;
use alloy_primitives::{Address, B256, Bytes};
use lru::LruCache;
use parking_lot::Mutex;

use super::{
    BlockReceipts,
    chain::{Chain, fault},
    record::Record,
};
use crate::{
    Effects, ExecutionError,
    header::requests_hash,
    state::{BlockMeta, Prepared},
};

/// Maximum number of pending blocks. Above this number or their memory limit, the least recently
/// used block is evicted, and is executed again if consensus decides on it.
const MAX_PENDING_BLOCKS: NonZeroUsize = NonZeroUsize::new(32).unwrap();
/// The memory limit spares this many blocks, so that a rival whose execution ends late cannot evict
/// the decided block just before its commit.
const MIN_PENDING_BLOCKS: usize = 4;

/// The results of executed blocks on the head, by their hashes.
pub(super) struct PendingBlocks {
    chain: Arc<Chain>,
    pending: Mutex<LruCache<B256, PendingBlock>>,
}

/// An executed block.
struct PendingBlock {
    meta: BlockMeta,
    record: Record,
    /// The record is encoded while the validators vote.
    encoded: Arc<OnceLock<Bytes>>,
    prepared: Prepared,
    /// The memory of the state changes, and of the receipts in both forms.
    bytes: usize,
}

impl PendingBlocks {
    pub(super) fn on(chain: Arc<Chain>) -> Self {
        Self { chain, pending: Mutex::new(LruCache::new(MAX_PENDING_BLOCKS)) }
    }

    pub(super) fn clear(&self) {
        self.pending.lock().clear();
    }

    pub(super) fn has(&self, hash: &B256) -> bool {
        self.pending.lock().get(hash).is_some()
    }

    /// See [`Executor::effects`](crate::Executor::effects).
    pub(super) fn effects(&self, hash: &B256, accounts: &[Address]) -> Option<Effects> {
        let pending = self.pending.lock();
        let PendingBlock { record, prepared, .. } = pending.peek(hash)?;
        let gas = record.receipts.receipts.iter().map(|it| it.gas_used).collect();
        Some(Effects { gas, changed_nonces: prepared.changed_nonces(accounts) })
    }

    /// Stores the result of a block. Returns `false` if the head has moved on to another block.
    pub(super) fn insert(
        &self,
        header: Header,
        receipts: BlockReceipts,
        prepared: Prepared,
    ) -> bool {
        let meta = BlockMeta::from_header(&header);
        let mut pending = self.pending.lock();
        let head = self.chain.head();
        if head.hash == meta.hash {
            return true;
        }
        if head.hash != header.parent_hash {
            return false;
        }
        let receipt_bytes = size_of_val(receipts.receipts.as_slice()) + receipts.log_bytes();
        let bytes = prepared.bytes() + 2 * receipt_bytes;
        let record = Record { header: Arc::new(header), receipts: Arc::new(receipts) };
        let encoded = Arc::new(OnceLock::new());
        let (same, cell) = (record.clone(), encoded.clone());
        rayon::spawn(move || _ = cell.get_or_init(|| same.encode()));
        pending.put(meta.hash, PendingBlock { meta, record, encoded, prepared, bytes });
        let limit = self.chain.store.options().pending_bytes;
        while pending.len() > MIN_PENDING_BLOCKS
            && pending.iter().map(|(_, it)| it.bytes).sum::<usize>() > limit
        {
            pending.pop_lru();
        }
        true
    }

    /// See [`Executor::commit`](crate::Executor::commit).
    pub(super) fn commit(&self, hash: B256) -> Result<(), ExecutionError> {
        // Hold the lock until the head has moved, so that no block of the old head is inserted
        // later.
        let mut pending = self.pending.lock();
        let head = self.chain.head();
        if head.hash == hash {
            return Ok(());
        }
        let Some(block) = pending.pop(&hash) else {
            return Err(ExecutionError::NotValidated { hash, head: head.hash });
        };
        let record = block.encoded.get_or_init(|| block.record.encode()).clone();
        self.chain.store.apply(block.meta, block.prepared, record).map_err(fault)?;
        self.chain.advance(block.record);
        pending.clear();
        Ok(())
    }

    /// Returns the EIP-7685 requests of a block that this node executed, whether committed or not.
    pub(super) fn requests(&self, header: &Header) -> Option<Vec<Bytes>> {
        let pending =
            self.pending.lock().peek(&header.hash_slow()).map(|it| it.record.receipts.clone());
        let receipts = pending.or_else(|| self.chain.receipts(header.number).ok().flatten())?;
        let is_match = header.requests_hash == Some(requests_hash(&receipts.requests));
        is_match.then(|| receipts.requests.clone())
    }
}
