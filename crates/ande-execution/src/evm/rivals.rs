//! Blocks executed on the head: built here or by others, rivals of each other until one is committed.

use std::{
    num::NonZeroUsize,
    sync::{Arc, OnceLock},
};

use alloy_consensus::Header;
use alloy_primitives::{B256, Bytes};
use lru::LruCache;
use parking_lot::Mutex;

use super::{
    BlockReceipts,
    chain::{Chain, fault},
    record::Record,
};
use crate::{
    ExecutionError,
    header::requests_hash,
    state::{BlockMeta, Prepared},
};

/// Most executed rivals kept for one number; the one that was not asked for longest goes first and
/// is executed again when it is decided nevertheless.
const MAX_KEPT: NonZeroUsize = NonZeroUsize::new(32).unwrap();

/// The results of executed blocks on the head, by their hashes.
pub(super) struct Rivals {
    chain: Arc<Chain>,
    kept: Mutex<LruCache<B256, Kept>>,
}

/// An executed block.
struct Kept {
    meta: BlockMeta,
    record: Record,
    /// The record is encoded while the validators vote.
    encoded: Arc<OnceLock<Bytes>>,
    prepared: Prepared,
}

impl Rivals {
    pub(super) fn on(chain: Arc<Chain>) -> Self {
        Self { chain, kept: Mutex::new(LruCache::new(MAX_KEPT)) }
    }

    pub(super) fn clear(&self) {
        self.kept.lock().clear();
    }

    pub(super) fn has(&self, hash: &B256) -> bool {
        self.kept.lock().get(hash).is_some()
    }

    /// Keeps a result if its parent still is the head.
    pub(super) fn keep(&self, header: Header, receipts: BlockReceipts, prepared: Prepared) -> bool {
        let meta = BlockMeta::of(&header);
        let mut kept = self.kept.lock();
        let head = self.chain.head();
        if head.hash == meta.hash {
            return true;
        }
        if head.hash != header.parent_hash {
            return false;
        }
        let record = Record { header: Arc::new(header), receipts: Arc::new(receipts) };
        let encoded = Arc::new(OnceLock::new());
        let (same, bytes) = (record.clone(), encoded.clone());
        rayon::spawn(move || _ = bytes.get_or_init(|| same.encode()));
        kept.put(meta.hash, Kept { meta, record, encoded, prepared });
        true
    }

    /// See [`Executor::commit`](crate::Executor::commit).
    pub(super) fn commit(&self, hash: B256) -> Result<(), ExecutionError> {
        // Held until the head has moved, so that nothing built on the old head is kept after it.
        let mut kept = self.kept.lock();
        let head = self.chain.head();
        if head.hash == hash {
            return Ok(());
        }
        let Some(block) = kept.pop(&hash) else {
            return Err(ExecutionError::NotValidated { hash, head: head.hash });
        };
        let record = block.encoded.get_or_init(|| block.record.encode()).clone();
        self.chain.store.apply(block.meta, block.prepared, record).map_err(fault)?;
        self.chain.advance(block.record);
        kept.clear();
        Ok(())
    }

    /// The requests of a block that was executed here, committed or not.
    pub(super) fn requests(&self, header: &Header) -> Option<Vec<Bytes>> {
        let kept = self.kept.lock().peek(&header.hash_slow()).map(|it| it.record.receipts.clone());
        let receipts = kept.or_else(|| self.chain.receipts(header.number).ok().flatten())?;
        let is_its = header.requests_hash == Some(requests_hash(&receipts.requests));
        is_its.then(|| receipts.requests.clone())
    }
}
