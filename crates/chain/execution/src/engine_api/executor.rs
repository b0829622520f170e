//! The executor that asks an external client as well.

use std::{
    num::NonZeroUsize,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use alloy_consensus::Header;
use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::Transactions;
use async_trait::async_trait;
use lru::LruCache;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::{
    BlockBuilder, ClientBlock, ClientHealth, ClientStatus, ExecutionClient, ExecutionClientError,
    PayloadSource,
    builder::BuildOrder,
    synced_client::{SyncedClient, Task},
    timeouts::ClientTimeouts,
};
use crate::{
    Attributes, BlockTerms, EmbeddedExecutor, ExecHead, ExecutionError, Executor, FeeReport,
    ForcedInput, Payload, PayloadStatus, Recovery,
    header::{is_on, not_on_head},
};

/// Shortest block time with an external client: timestamps of headers are whole seconds, and
/// clients want each above its parent's.
pub const MIN_CLIENT_BLOCK_TIME: Duration = Duration::from_secs(1);

/// Most verdicts that are remembered.
const MAX_VALIDATED: NonZeroUsize = NonZeroUsize::new(64).unwrap();

/// Builds blocks with the embedded EVM, or has the client build them. Every block is validated by
/// an external client too.
///
/// A block counts as valid here when both say so. When the client is down, slow, behind or of
/// another opinion, this node does not vote; blocks that the others certified are followed with
/// the embedded EVM alone, and the client gets them as soon as it takes them. A client that failed
/// is asked once per block and no longer waited for, until it answers again.
#[derive(Clone, Debug)]
pub struct ExecutionClientExecutor {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    embedded: EmbeddedExecutor,
    timeouts: ClientTimeouts,
    /// Whether the client builds blocks too.
    client_builds: bool,
    /// One conversation at a time, bounded by [`ClientTimeouts`].
    client: tokio::sync::Mutex<SyncedClient>,
    /// Blocks that the client found valid.
    validated: Mutex<LruCache<B256, ()>>,
    status: watch::Sender<ClientStatus>,
    /// Whether a client that failed is being brought back beside the chain.
    is_mending: AtomicBool,
}

/// Checks a block time against what external clients can follow.
///
/// # Errors
/// [`ExecutionClientError::BlockTime`] when it is shorter than [`MIN_CLIENT_BLOCK_TIME`].
pub fn check_client_block_time(block_time: Duration) -> Result<(), ExecutionClientError> {
    if block_time < MIN_CLIENT_BLOCK_TIME {
        return Err(ExecutionClientError::BlockTime(block_time));
    }
    Ok(())
}

impl ExecutionClientExecutor {
    /// Joins the embedded EVM and a client. Nothing is asked before
    /// [`recover`](Executor::recover).
    #[must_use]
    pub fn new(
        embedded: EmbeddedExecutor,
        client: ExecutionClient,
        source: Arc<dyn PayloadSource>,
        timeouts: ClientTimeouts,
    ) -> Self {
        let client_builds = *client.builder() != BlockBuilder::Embedded;
        let client = SyncedClient::new(client, embedded.clone(), source);
        let inner = Inner {
            embedded,
            timeouts,
            client_builds,
            client: tokio::sync::Mutex::new(client),
            validated: Mutex::new(LruCache::new(MAX_VALIDATED)),
            status: watch::Sender::new(ClientStatus::default()),
            is_mending: AtomicBool::new(false),
        };
        Self { inner: Arc::new(inner) }
    }

    /// How the client is doing.
    #[must_use]
    pub fn status(&self) -> watch::Receiver<ClientStatus> {
        self.inner.status.subscribe()
    }
}

#[async_trait]
impl Executor for ExecutionClientExecutor {
    fn genesis(&self) -> Payload {
        self.inner.embedded.genesis()
    }

    fn parallel_time(&self) -> Duration {
        self.inner.embedded.parallel_time()
    }

    async fn head(&self) -> ExecHead {
        self.inner.embedded.head().await
    }

    fn terms(&self, timestamp_ms: u64) -> Result<Option<BlockTerms>, ExecutionError> {
        self.inner.embedded.terms(timestamp_ms)
    }

    fn effects(&self, block: B256, accounts: &[Address]) -> Option<crate::Effects> {
        self.inner.embedded.effects(block, accounts)
    }

    /// Fails as well when the client does not take the block: it would not be voted for here.
    async fn propose_within(
        &self,
        limit: crate::TimeLimit,
        attributes: Attributes,
        forced: Vec<ForcedInput>,
        transactions: Transactions,
        report: Option<FeeReport>,
    ) -> Result<Payload, ExecutionError> {
        let inner = &self.inner;
        check_second(&inner.embedded.head().await, &attributes)?;
        let payload =
            inner.embedded.propose_within(limit, attributes, forced, transactions, report).await?;
        let header = payload.decode_header()?;
        inner.validate_with_client(&header, &payload).await.map_err(unavailable)?;
        Ok(payload)
    }

    /// Waits for the client as long as [`ClientTimeouts`] says; one that failed is not asked.
    async fn client_block(
        &self,
        attributes: &Attributes,
        transactions: &[Bytes],
    ) -> Result<Option<Payload>, ExecutionError> {
        let inner = &self.inner;
        if !inner.client_builds {
            return Ok(None);
        }
        let head = inner.embedded.head().await;
        if !is_on(&head, attributes) {
            return Err(not_on_head(&head, attributes));
        }
        check_second(&head, attributes)?;
        inner.build(&head, attributes, transactions).await.map(Some).map_err(unavailable)
    }

    async fn validate_forced(
        &self,
        attributes: &Attributes,
        forced: Vec<ForcedInput>,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        let inner = &self.inner;
        let status = inner.embedded.validate_forced(attributes, forced, payload).await?;
        if status != PayloadStatus::Valid {
            return Ok(status);
        }
        let header = payload.decode_header()?;
        let head = inner.embedded.head().await;
        if head.hash == header.parent_hash && header.timestamp <= head.timestamp {
            return Ok(PayloadStatus::Syncing(format!(
                "timestamp {} is not after the parent's, which external execution clients require",
                header.timestamp
            )));
        }
        Ok(match inner.validate_with_client(&header, payload).await {
            Ok(()) => PayloadStatus::Valid,
            // One client of another opinion does not make the block wrong for ever: the others
            // may certify it, and then this node follows.
            Err(error) => PayloadStatus::Syncing(error.to_string()),
        })
    }

    /// With the embedded EVM alone: the client gets the block when it is committed, or later.
    async fn adopt(
        &self,
        attributes: &Attributes,
        payload: &Payload,
    ) -> Result<PayloadStatus, ExecutionError> {
        self.inner.embedded.adopt(attributes, payload).await
    }

    /// Never fails because of the client: the block is final whatever the client says. What it
    /// missed it gets with the next question.
    async fn commit(&self, hash: B256) -> Result<(), ExecutionError> {
        self.inner.embedded.commit(hash).await?;
        self.inner.follow().await;
        Ok(())
    }

    /// Waits for the client, compares the chains and gives the client what it lacks.
    async fn recover(&self, tip: Option<&Payload>) -> Result<Recovery, ExecutionError> {
        let inner = &self.inner;
        let recovery = inner.embedded.recover(tip).await?;
        let tip = match tip {
            Some(payload) => ClientBlock { number: payload.number()?, hash: payload.hash() },
            None => ClientBlock { number: 0, hash: inner.embedded.genesis().hash() },
        };
        inner.validated.lock().clear();
        let mut client = inner.client.lock().await;
        let result = loop {
            let before = client.fed();
            let result = client.run(Task::Align(tip), inner.timeouts.start, &inner.timeouts).await;
            match &result {
                // As long as it takes blocks it is given more.
                Err(error) if error.is_passing() && client.fed() > before => {
                    tracing::info!(
                        given = client.fed(),
                        to = tip.number,
                        "sending stored blocks to the execution client"
                    );
                }
                _ => break result,
            }
        };
        inner.note(&client, &result);
        match result {
            Ok(()) => Ok(recovery),
            // The client gets the rest as the embedded EVM executes it.
            Err(ExecutionClientError::NoRequests(_)) if recovery != Recovery::Ready => Ok(recovery),
            Err(
                error @ (ExecutionClientError::Ahead { .. }
                | ExecutionClientError::OtherChain { .. }
                | ExecutionClientError::Genesis { .. }
                | ExecutionClientError::ChainId { .. }
                | ExecutionClientError::Disagrees { .. }),
            ) => Err(ExecutionError::Recover(error.to_string())),
            Err(error) => Err(unavailable(error)),
        }
    }
}

impl Inner {
    /// Asks the client about a block that the embedded EVM found valid.
    async fn validate_with_client(
        &self,
        header: &Header,
        payload: &Payload,
    ) -> Result<(), ExecutionClientError> {
        let hash = payload.hash();
        if self.validated.lock().get(&hash).is_some() {
            return Ok(());
        }
        let parent =
            ClientBlock { number: header.number.saturating_sub(1), hash: header.parent_hash };
        let task = Task::Validate { parent, payload };
        let deadline = Instant::now() + self.timeouts.verdict;
        let is_down = self.is_down();
        if is_down && self.is_mending.load(Ordering::Acquire) {
            return Err(ExecutionClientError::Returning);
        }
        let mut client = tokio::time::timeout_at(deadline.into(), self.client.lock())
            .await
            .map_err(|_| ExecutionClientError::Slow(self.timeouts.verdict))?;
        let limit = deadline.saturating_duration_since(Instant::now());
        let result = if is_down {
            client.attempt(task, limit).await
        } else {
            client.run(task, limit, &self.timeouts).await
        };
        self.note(&client, &result);
        drop(client);
        result?;
        self.validated.lock().put(hash, ());
        Ok(())
    }

    async fn build(
        &self,
        head: &ExecHead,
        attributes: &Attributes,
        transactions: &[Bytes],
    ) -> Result<Payload, ExecutionClientError> {
        if self.is_down() {
            return Err(ExecutionClientError::Returning);
        }
        let limit = self.timeouts.build;
        let deadline = Instant::now() + limit;
        let mut client = tokio::time::timeout_at(deadline.into(), self.client.lock())
            .await
            .map_err(|_| ExecutionClientError::Slow(limit))?;
        let parent = ClientBlock { number: head.number, hash: head.hash };
        let reader = self.embedded.reader();
        let fork = reader.forks().at(attributes.timestamp_ms / 1000);
        let message_root = reader
            .message_root()
            .map_err(|error| ExecutionClientError::Setup(error.to_string()))?;
        let order = BuildOrder {
            attributes,
            fork,
            message_root,
            gas_limit: reader.gas_limit(attributes.timestamp_ms / 1000),
            transactions,
        };
        client
            .build(parent, order, deadline)
            .await
            .unwrap_or(Err(ExecutionClientError::Slow(limit)))
    }

    /// Makes the head of the embedded EVM the client's. A client that failed is not waited for.
    async fn follow(self: &Arc<Self>) {
        if !self.is_down() {
            let mut client = self.client.lock().await;
            let task = self.newest().await;
            let result = client.run(task, self.timeouts.verdict, &self.timeouts).await;
            return self.note(&client, &result);
        }
        if self.is_mending.swap(true, Ordering::AcqRel) {
            return;
        }
        tokio::spawn(self.clone().mend());
    }

    /// Brings a client that failed to the head. It is back only when it also has the blocks that came meanwhile: else the
    /// chain would wait while it gets them.
    async fn mend(self: Arc<Self>) {
        let mut client = self.client.lock().await;
        let result = loop {
            // Given many blocks it may take its time.
            let result = client.attempt(self.newest().await, self.timeouts.start).await;
            let ours = self.embedded.head().await.number;
            if result.is_err() || client.last_head().is_none_or(|head| head.number >= ours) {
                break result;
            }
            self.show(&client, ClientHealth::Down(ExecutionClientError::Returning.to_string()), 0);
        };
        self.note(&client, &result);
        self.is_mending.store(false, Ordering::Release);
    }

    async fn newest(&self) -> Task<'static> {
        let head = self.embedded.head().await;
        let is_known = self.validated.lock().contains(&head.hash);
        Task::Commit { block: ClientBlock { number: head.number, hash: head.hash }, is_known }
    }

    fn is_down(&self) -> bool {
        matches!(self.status.borrow().health, ClientHealth::Down(_))
    }

    /// Keeps what a conversation showed; what changed is logged, not every failure.
    fn note(&self, client: &SyncedClient, result: &Result<(), ExecutionClientError>) {
        let health = match result {
            Ok(()) => ClientHealth::Up,
            Err(error @ ExecutionClientError::Disagrees { .. }) => {
                ClientHealth::Disagrees(error.to_string())
            }
            Err(error) => ClientHealth::Down(error.to_string()),
        };
        let before = self.status.borrow().health.clone();
        match (&before, &health) {
            (ClientHealth::Up | ClientHealth::Starting, ClientHealth::Down(error)) => {
                tracing::warn!(error, "the execution client failed; this node does not vote");
            }
            (_, ClientHealth::Disagrees(error)) => {
                tracing::error!(
                    error,
                    "the execution client disagrees with the embedded EVM about a block"
                );
            }
            (ClientHealth::Down(_) | ClientHealth::Disagrees(_), ClientHealth::Up) => {
                tracing::info!("the execution client is back");
            }
            _ => {}
        }
        self.show(client, health, result.is_err().into());
    }

    fn show(&self, client: &SyncedClient, health: ClientHealth, new_failures: u64) {
        self.status.send_modify(|status| {
            status.health = health;
            status.fed = client.fed();
            if let Some(head) = client.last_head() {
                status.head = head.number;
            }
            status.failures += new_failures;
        });
    }
}

/// Whether the block has a second of its own.
fn check_second(head: &ExecHead, attributes: &Attributes) -> Result<(), ExecutionError> {
    if head.hash == attributes.parent_execution_hash
        && attributes.timestamp_ms / 1000 <= head.timestamp
    {
        return Err(ExecutionError::Unavailable(format!(
            "the second {} has a block already; external execution clients accept one block per \
             second",
            head.timestamp
        )));
    }
    Ok(())
}

fn unavailable(error: ExecutionClientError) -> ExecutionError {
    ExecutionError::Unavailable(error.to_string())
}
