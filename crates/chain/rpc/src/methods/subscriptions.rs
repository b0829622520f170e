//! `eth_subscribe`: pushed to WebSocket clients that keep up.

use std::{cmp::Ordering, sync::Arc, time::Duration};

use alloy::rpc::types::{
    SyncStatus,
    pubsub::{PubSubSyncStatus, SyncStatusMetadata},
};
use alloy_primitives::B256;
use ande_net::http_server::{Hangup, Unsent};
use ande_primitives::Height;
use ande_util::telemetry::{Metrics, SubscriptionEndLabels, TopicLabels};
use jsonrpsee::{
    Extensions, PendingSubscriptionSink, SubscriptionSink,
    core::{SubscriptionError, traits::IdProvider},
    types::{Params, SubscriptionId},
};
use serde::Serialize;
use tokio::sync::{
    SemaphorePermit,
    broadcast::{self, error::RecvError},
};

use super::{
    args::{Args, invalid},
    eth, logs,
};
use crate::{
    RpcError,
    chain::{Fresh, LogFilter, eth_transaction},
    context::Context,
};

/// Interval for checking whether the node is still syncing.
const SYNC_POLL: Duration = Duration::from_secs(1);

/// Names of the subscriptions.
const HEADS: &str = "newHeads";
const LOGS: &str = "logs";
const TRANSACTIONS: &str = "newPendingTransactions";
const SYNCING: &str = "syncing";

/// Subscription ids as geth gives them out: 16 random bytes as a quantity.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HexIds;

impl IdProvider for HexIds {
    fn next_id(&self) -> SubscriptionId<'static> {
        SubscriptionId::Str(format!("{:#x}", rand::random::<u128>()).into())
    }
}

impl Context {
    /// Subscribes to the transactions that the mempool accepts.
    pub(crate) fn arrivals(&self) -> Result<broadcast::Receiver<B256>, RpcError> {
        let allowed = self.services.apis.pending_transactions;
        let arrivals = allowed.then(|| self.services.ingress.arrivals()).flatten();
        arrivals.ok_or_else(|| {
            RpcError::NotServed("this node does not expose pending transactions".into())
        })
    }
}

/// The topic of a subscription.
enum Topic {
    Heads,
    Logs(Box<LogFilter>),
    Transactions { arrivals: broadcast::Receiver<B256>, full: bool },
    Syncing,
}

impl Topic {
    const fn name(&self) -> &'static str {
        match self {
            Self::Heads => HEADS,
            Self::Logs(_) => LOGS,
            Self::Transactions { .. } => TRANSACTIONS,
            Self::Syncing => SYNCING,
        }
    }
}

fn topic(context: &Context, params: &Params<'_>) -> Result<Topic, RpcError> {
    let args = Args::parse(params, 2)?;
    let name: String = args.required(0)?;
    match name.as_str() {
        HEADS => Ok(Topic::Heads),
        LOGS if context.services.evm.is_some() => {
            let filter = match args.get(1) {
                Some(filter) => logs::parse(filter, 1)?,
                None => LogFilter::default(),
            };
            let to = filter.block_option.get_to_block();
            if to.is_some_and(|to| to.is_safe() || to.is_finalized()) {
                let text = "logs are pushed when they are certified; eth_newFilter waits for safe and finalized";
                return Err(invalid(1, text));
            }
            Ok(Topic::Logs(Box::new(filter)))
        }
        TRANSACTIONS => {
            let full = match args.get(1) {
                Some(full) => full.as_bool().ok_or_else(|| invalid(1, "not a boolean"))?,
                None => false,
            };
            Ok(Topic::Transactions { arrivals: context.arrivals()?, full })
        }
        SYNCING => Ok(Topic::Syncing),
        other => {
            let other: String = other.chars().take(100).collect();
            Err(RpcError::NotServed(format!("no {other:?} subscription in eth namespace")))
        }
    }
}

/// Counts a subscription towards the limit of all clients.
fn admit(context: &Context, topic: Topic) -> Result<(Topic, SemaphorePermit<'_>), RpcError> {
    let weight = if let Topic::Logs(filter) = &topic { filter.weight() } else { 1 };
    match context.subscriptions.try_acquire_many(u32::try_from(weight).unwrap_or(u32::MAX)) {
        Ok(permit) => Ok((topic, permit)),
        Err(_) => Err(RpcError::TooLarge("too many subscriptions".into())),
    }
}

/// Why a subscription ended without the client's wish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ended {
    /// The client took no message for too long.
    TooSlow,
    /// The client took messages more slowly than they came.
    Lagging,
    /// A large message did not fit into the budget for unread responses.
    Full,
    Stopping,
    Failed,
}

impl Ended {
    const fn labels(self) -> SubscriptionEndLabels {
        SubscriptionEndLabels::new(match self {
            Self::TooSlow => "slow",
            Self::Lagging => "lagging",
            Self::Full => "full",
            Self::Stopping => "stopping",
            Self::Failed => "failed",
        })
    }
}

/// Serves one subscription until the client leaves, lags behind or the node stops.
pub(crate) async fn subscribe(
    params: Params<'static>,
    pending: PendingSubscriptionSink,
    context: Arc<Context>,
    mut socket: Extensions,
) -> Result<(), SubscriptionError> {
    let (unsent, hangup) = socket
        .remove::<Unsent>()
        .zip(socket.remove::<Hangup>())
        .ok_or("a subscription needs a WebSocket")?;
    let admitted = topic(&context, &params).and_then(|topic| admit(&context, topic));
    // The request must not stay in memory, or in the request budget, while the subscription lasts.
    drop((params, socket));
    let (topic, _permit) = match admitted {
        Ok(admitted) => admitted,
        Err(error) => {
            pending.reject(error).await;
            return Ok(());
        }
    };
    // Before the client hears that it is subscribed, so that it misses nothing after it.
    let feed = context.feed.subscribe();
    let blocks = Blocks { seen: context.heads().latest, feed };
    let sink = pending.accept().await?;
    let client = Client::new(sink, unsent, &context, &topic);
    let ended = tokio::select! {
        () = client.sink.closed() => return Ok(()),
        ended = async {
            match topic {
                Topic::Heads => heads(&client, blocks).await,
                Topic::Logs(filter) => matching_logs(&client, blocks, &filter).await,
                Topic::Transactions { arrivals, full } => {
                    drop(blocks);
                    transactions(&client, &context, arrivals, full).await
                }
                Topic::Syncing => {
                    drop(blocks);
                    syncing(&client, &context).await
                }
            }
        } => ended,
    };
    // A message to who has just unsubscribed fails too.
    if client.sink.is_closed() {
        return Ok(());
    }
    context.services.metrics.rpc_subscriptions_ended.inc(&ended.labels());
    tracing::debug!(reason = ?ended, "a subscription ended");
    // Close the connection, as geth does. Client libraries mistake an error notification for an
    // event, or hang after it.
    hangup.now();
    Ok(())
}

/// A subscribed client; counts as an open subscription until it is dropped.
struct Client {
    sink: SubscriptionSink,
    unsent: Unsent,
    patience: Duration,
    metrics: Metrics,
    labels: TopicLabels,
}

impl Drop for Client {
    fn drop(&mut self) {
        self.metrics.rpc_subscriptions.dec(&self.labels);
    }
}

impl Client {
    fn new(sink: SubscriptionSink, unsent: Unsent, context: &Context, topic: &Topic) -> Self {
        let (labels, metrics) = (TopicLabels::new(topic.name()), context.services.metrics.clone());
        metrics.rpc_subscriptions.inc(&labels);
        Self { sink, unsent, patience: context.services.limits.slow_client, metrics, labels }
    }

    async fn tell(&self, message: &impl Serialize) -> Result<(), Ended> {
        let message = serde_json::value::to_raw_value(message).map_err(|error| {
            tracing::error!(%error, "a notification cannot be encoded");
            Ended::Failed
        })?;
        let admitted = self.unsent.admit(message.get().len()).ok_or(Ended::Full)?;
        self.sink.send_timeout(message, self.patience).await.map_err(|_| Ended::TooSlow)?;
        admitted.queued();
        self.metrics.rpc_notifications.inc(&self.labels);
        Ok(())
    }
}

const fn lost(error: &RecvError) -> Ended {
    match error {
        RecvError::Lagged(_) => Ended::Lagging,
        RecvError::Closed => Ended::Stopping,
    }
}

/// Blocks that are new to a subscriber.
struct Blocks {
    /// The last block reported. Initially the head at subscription time, so blocks that the client
    /// could already request are not reported.
    seen: Height,
    feed: broadcast::Receiver<Arc<Fresh>>,
}

impl Blocks {
    async fn next(&mut self) -> Result<Arc<Fresh>, Ended> {
        loop {
            let block = self.feed.recv().await.map_err(|error| lost(&error))?;
            match Height(block.sealed.header.number).cmp(&self.seen.next()) {
                Ordering::Less => {}
                Ordering::Equal => {
                    self.seen = self.seen.next();
                    return Ok(block);
                }
                // The feed could not read a block, and a client cannot see that logs are missing.
                Ordering::Greater => return Err(Ended::Failed),
            }
        }
    }
}

async fn heads(client: &Client, mut blocks: Blocks) -> Ended {
    loop {
        let block = match blocks.next().await {
            Ok(block) => block,
            Err(ended) => return ended,
        };
        if let Err(ended) =
            client.tell(&block.sealed.timed_header(block.sealed.rpc_header(None))).await
        {
            return ended;
        }
    }
}

async fn matching_logs(client: &Client, mut blocks: Blocks, filter: &LogFilter) -> Ended {
    loop {
        let block = match blocks.next().await {
            Ok(block) => block,
            Err(ended) => return ended,
        };
        for log in block.logs(filter) {
            if let Err(ended) = client.tell(&log).await {
                return ended;
            }
        }
    }
}

async fn transactions(
    client: &Client,
    context: &Context,
    mut arrivals: broadcast::Receiver<B256>,
    full: bool,
) -> Ended {
    loop {
        let hash = match arrivals.recv().await {
            Ok(hash) => hash,
            Err(error) => return lost(&error),
        };
        let told = if full {
            let Some(raw) = context.services.ingress.pending(hash) else { continue };
            match eth_transaction(&raw, None, None) {
                Ok(transaction) => client.tell(&transaction).await,
                Err(_) => return Ended::Failed,
            }
        } else {
            client.tell(&hash).await
        };
        if let Err(ended) = told {
            return ended;
        }
    }
}

/// Tells the state at once and then every change.
async fn syncing(client: &Client, context: &Arc<Context>) -> Ended {
    let mut told = None;
    loop {
        let status = match eth::syncing(context.clone(), Args::default()).await {
            Ok(SyncStatus::None) => None,
            Ok(SyncStatus::Info(info)) => Some(info),
            Err(_) => return Ended::Failed,
        };
        if told != Some(status.is_some()) {
            told = Some(status.is_some());
            let message = status.map_or(PubSubSyncStatus::Simple(false), |info| {
                PubSubSyncStatus::Detailed(SyncStatusMetadata {
                    syncing: true,
                    starting_block: info.starting_block.saturating_to(),
                    current_block: info.current_block.saturating_to(),
                    highest_block: Some(info.highest_block.saturating_to()),
                })
            });
            if let Err(ended) = client.tell(&message).await {
                return ended;
            }
        }
        tokio::time::sleep(SYNC_POLL).await;
    }
}
