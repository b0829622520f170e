//! Reads of the state, off the async threads and bounded.

use std::sync::Arc;

use alloy::eips::BlockNumberOrTag;
use alloy_primitives::Address;
use ande_execution::{EvmReader, IndexedReceipts, ReadError, StoredReceipts, state::Account};

use super::Reference;
use crate::{RpcError, context::Context};

/// A state that a client named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateAt {
    /// The state after this block.
    pub(crate) number: u64,
    /// Whether the mempool counts too and calls run in the next block.
    pub(crate) pending: bool,
}

impl Context {
    /// The EVM. Methods that need it are not registered where there is none.
    pub(crate) fn evm(&self) -> Result<&EvmReader, RpcError> {
        self.services
            .evm
            .as_ref()
            .ok_or_else(|| RpcError::NotServed("this node runs without an executor".into()))
    }

    /// The state behind a block parameter.
    pub(crate) async fn state_at(&self, reference: Reference) -> Result<StateAt, RpcError> {
        let pending = reference == Reference::Block(BlockNumberOrTag::Pending);
        let height = self.eth_height(reference).await?.ok_or_else(RpcError::header_not_found)?;
        Ok(StateAt { number: height.0, pending })
    }

    /// Returns an account after block `number`. A lookup in memory takes less time than the handover
    /// to a thread that may block.
    pub(crate) async fn account(&self, number: u64, address: Address) -> Result<Account, RpcError> {
        match self.evm()?.account_in_memory(number, address) {
            Some(account) => Ok(account),
            None => self.read(move |evm| Ok(evm.account(number, address)?)).await,
        }
    }

    /// A read of microseconds.
    pub(crate) async fn read<T, W>(&self, work: W) -> Result<T, RpcError>
    where
        T: Send + 'static,
        W: FnOnce(&EvmReader) -> Result<T, RpcError> + Send + 'static,
    {
        let evm = self.evm()?.clone();
        self.state_reads.run(move || work(&evm)).await
    }

    /// A read that may take long. It stops early if the call is dropped.
    pub(crate) async fn read_heavy<T, W>(&self, work: W) -> Result<T, RpcError>
    where
        T: Send + 'static,
        W: FnOnce(&EvmReader) -> Result<T, RpcError> + Send + 'static,
    {
        let (evm, _guard) = self.evm()?.cancellable();
        self.heavy_reads.run(move || work(&evm)).await
    }

    /// A read of the trie after block `number`. Tries that are not in memory are rebuilt two at a
    /// time, which bounds their memory and leaves the other permits for heavy reads free.
    pub(crate) async fn read_trie<T, W>(&self, number: u64, work: W) -> Result<T, RpcError>
    where
        T: Send + 'static,
        W: FnOnce(&EvmReader) -> Result<T, RpcError> + Send + 'static,
    {
        if number >= self.read(|evm| Ok(evm.retention()?.oldest_trie)).await? {
            return self.read_heavy(work).await;
        }
        let (evm, _guard) = self.evm()?.cancellable();
        self.trie_rebuilds.run(move || work(&evm)).await
    }

    /// Returns the first block after the genesis that the node has with its receipts.
    pub(crate) async fn oldest_with_receipts(&self) -> Result<u64, RpcError> {
        let receipts = self.read(|evm| Ok(evm.retention()?.oldest_receipts)).await?;
        Ok(self.services.store.oldest().await?.0.max(receipts))
    }

    /// Returns the receipts of a block that clients see, without decoding their logs.
    pub(crate) async fn indexed_receipts(
        &self,
        number: u64,
    ) -> Result<Arc<IndexedReceipts>, RpcError> {
        let load = self.read(move |evm| {
            Ok(Some(Arc::new(IndexedReceipts::new(stored_receipts(evm, number)?)?)))
        });
        self.receipt_cache.get(number, load).await?.ok_or_else(RpcError::header_not_found)
    }
}

/// Returns the stored receipts of a block that clients see, on a thread that may block.
pub(crate) fn stored_receipts(evm: &EvmReader, number: u64) -> Result<StoredReceipts, ReadError> {
    if number == 0 { Ok(StoredReceipts::default()) } else { evm.stored_receipts(number) }
}
