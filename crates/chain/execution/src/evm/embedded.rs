//! The executor that runs the EVM in this process.

use std::{sync::Arc, time::Duration};

use alloy_consensus::Header;
use alloy_eips::eip7685::EMPTY_REQUESTS_HASH;
use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::Transactions;
use ande_util::parallel::with_parallel_time;
use async_trait::async_trait;
use parking_lot::Mutex;

use super::{
    EvmConfig, EvmReader, SenderSource,
    chain::{Chain, fault},
    processor::BlockProcessor,
};
use crate::{
    Attributes, BlockTerms, Effects, ExecHead, ExecutionError, Executor, FeeReport, ForcedInput,
    Payload, PayloadStatus, Recovery, TimeLimit, header::tip_header, state::BlockMeta,
};

/// Runs blocks with revm on the state of this node.
///
/// Blocks are Ethereum's to the bit: full state root, receipts, bloom filter, EIP-1559 base fee and
/// the calls of system contracts. Executing happens on blocking threads.
#[derive(Clone, Debug)]
pub struct EmbeddedExecutor {
    processor: Arc<BlockProcessor>,
    parallel_time: Arc<Mutex<Duration>>,
}

impl EmbeddedExecutor {
    /// Opens the state, or makes a new one of the genesis.
    ///
    /// # Errors
    /// [`ExecutionError::State`] when the state cannot be read, is damaged or belongs to another
    /// chain.
    pub fn open(config: EvmConfig, senders: Arc<dyn SenderSource>) -> Result<Self, ExecutionError> {
        let chain = Arc::new(Chain::open(config)?);
        let processor = Arc::new(BlockProcessor::new(chain, senders));
        Ok(Self { processor, parallel_time: Arc::default() })
    }

    /// Reads the state and the blocks of this executor.
    #[must_use]
    pub fn reader(&self) -> EvmReader {
        EvmReader::new(self.processor.chain.clone())
    }

    /// Waits until everything committed is on disk.
    ///
    /// # Errors
    /// [`ExecutionError::State`] when it could not be written.
    pub async fn flush(&self) -> Result<(), ExecutionError> {
        self.blocking(|processor| processor.chain.store.flush().map_err(fault)).await
    }

    /// Like [`flush`](Self::flush), and prepares the database for a quick start. No block can be
    /// committed afterwards.
    ///
    /// # Errors
    /// [`ExecutionError::State`] when the database could not be written.
    pub async fn close(&self) -> Result<(), ExecutionError> {
        self.blocking(|processor| processor.chain.store.close().map_err(fault)).await
    }

    /// The requests of a block; none when it has some and was not executed here, or too long ago.
    pub(crate) async fn requests(&self, header: Header) -> Option<Vec<Bytes>> {
        if header.requests_hash.is_none_or(|hash| hash == EMPTY_REQUESTS_HASH) {
            return Some(Vec::new());
        }
        self.blocking(move |processor| Ok(processor.pending_blocks.requests(&header)))
            .await
            .ok()
            .flatten()
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&BlockProcessor) -> Result<T, ExecutionError> + Send + 'static,
    ) -> Result<T, ExecutionError> {
        let processor = self.processor.clone();
        let working = tokio::task::spawn_blocking(move || with_parallel_time(|| work(&processor)));
        let (result, parallel_time) = working
            .await
            .map_err(|error| ExecutionError::Unavailable(format!("execution stopped: {error}")))?;
        *self.parallel_time.lock() += parallel_time;
        result
    }
}

#[async_trait]
impl Executor for EmbeddedExecutor {
    fn genesis(&self) -> Payload {
        self.processor.chain.genesis.payload()
    }

    fn parallel_time(&self) -> Duration {
        *self.parallel_time.lock()
    }

    async fn head(&self) -> ExecHead {
        self.processor.chain.head().into()
    }

    fn terms(&self, timestamp_ms: u64) -> Result<Option<BlockTerms>, ExecutionError> {
        let terms = self.reader().terms(timestamp_ms / 1_000);
        terms.map(Some).map_err(|error| ExecutionError::State(error.to_string()))
    }

    fn effects(&self, block: B256, accounts: &[Address]) -> Option<Effects> {
        self.processor.pending_blocks.effects(&block, accounts)
    }

    async fn propose_within(
        &self,
        limit: TimeLimit,
        attributes: Attributes,
        forced: Vec<ForcedInput>,
        transactions: Transactions,
        report: Option<FeeReport>,
    ) -> Result<Payload, ExecutionError> {
        self.blocking(move |processor| {
            processor.propose(&limit, &attributes, forced, transactions, report)
        })
        .await
    }

    async fn validate_forced(
        &self,
        attributes: &Attributes,
        forced: Vec<ForcedInput>,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        let (attributes, payload) = (*attributes, payload.clone());
        self.blocking(move |processor| processor.validate(&attributes, Some(forced), payload)).await
    }

    async fn adopt(
        &self,
        attributes: &Attributes,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        let (attributes, payload) = (*attributes, payload.clone());
        self.blocking(move |processor| processor.validate(&attributes, None, payload)).await
    }

    async fn complete(
        &self,
        attributes: Attributes,
        outcomes: Bytes,
        transactions: Transactions,
    ) -> Result<Payload, ExecutionError> {
        self.blocking(move |processor| processor.complete(&attributes, outcomes, transactions))
            .await
    }

    async fn commit(&self, hash: B256) -> Result<(), ExecutionError> {
        self.blocking(move |processor| processor.pending_blocks.commit(hash)).await
    }

    async fn recover(&self, tip: Option<&Payload>) -> Result<Recovery, ExecutionError> {
        self.processor.pending_blocks.clear();
        let head = self.processor.chain.head();
        let (number, hash) = match tip {
            None => (0, self.processor.chain.genesis.hash()),
            Some(tip) => {
                let header = tip_header(tip)?;
                (header.number, header.hash_slow())
            }
        };
        if head.number < number {
            return Ok(Recovery::Behind { number: head.number });
        }
        if head.number > number {
            return Err(ExecutionError::Recover(format!(
                "the state is at block {}, the chain at block {number}",
                head.number
            )));
        }
        if head.hash != hash {
            return Err(ExecutionError::Recover(format!(
                "block {number} is {hash} in the chain and {} in the state",
                head.hash
            )));
        }
        Ok(Recovery::Ready)
    }
}

impl From<BlockMeta> for ExecHead {
    fn from(meta: BlockMeta) -> Self {
        Self {
            number: meta.number,
            hash: meta.hash,
            state_root: meta.state_root,
            timestamp: meta.timestamp,
        }
    }
}
