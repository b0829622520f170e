//! `eth_subscribe`: pushed to WebSocket clients that keep up.

use std::{
    cmp::Ordering,
    sync::{Arc, Weak},
    time::Duration,
};

use alloy::rpc::types::{
    SyncStatus,
    pubsub::{PubSubSyncStatus, SyncStatusMetadata},
};
use alloy_primitives::B256;
use ande_net::http_server::{Hangup, Unsent};
use ande_primitives::Height;
use ande_util::telemetry::{SubscriptionEndLabels, TopicLabels};
use jsonrpsee::{
    Extensions, PendingSubscriptionSink, SubscriptionSink,
    core::{SubscriptionError, traits::IdProvider},
    types::{Params, SubscriptionId},
};
use serde::Serialize;
use tokio::sync::broadcast::{self, error::RecvError};

use super::{
    args::{Args, invalid},
    eth, logs,
};
use crate::{
    RpcError,
    chain::{BlockLogs, Fresh, Listener, LogFilter, Matches, eth_transaction, find_accepted},
    context::Context,
    reads::{Caller, Permit},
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
    Heads(Blocks<Fresh>),
    Logs(Blocks<BlockLogs>, Box<LogFilter>),
    Transactions { arrivals: broadcast::Receiver<B256>, full: bool },
    Syncing,
}

impl Topic {
    const fn name(&self) -> &'static str {
        match self {
            Self::Heads(_) => HEADS,
            Self::Logs(..) => LOGS,
            Self::Transactions { .. } => TRANSACTIONS,
            Self::Syncing => SYNCING,
        }
    }
}

/// Reads the parameters and starts to listen, so that the client misses nothing after the response.
fn topic(context: &Context, params: &Params<'_>) -> Result<Topic, RpcError> {
    let args = Args::parse(params, 2)?;
    let name: String = args.required(0)?;
    match name.as_str() {
        HEADS => Ok(Topic::Heads(Blocks::new(context.feed.blocks.subscribe(), context))),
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
            Ok(Topic::Logs(Blocks::new(context.feed.logs.subscribe(), context), Box::new(filter)))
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

/// Counts a subscription towards the limits of all clients and of its address.
fn admit(context: &Context, topic: Topic) -> Result<(Topic, Permit), RpcError> {
    let weight = if let Topic::Logs(_, filter) = &topic { filter.weight() } else { 1 };
    match context.subscriptions.try_acquire(weight) {
        Some(permit) => Ok((topic, permit)),
        None => Err(RpcError::TooLarge("too many subscriptions".into())),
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
pub(crate) fn subscribe(
    params: Params<'static>,
    pending: PendingSubscriptionSink,
    context: Arc<Context>,
    socket: Extensions,
) -> impl Future<Output = Result<(), SubscriptionError>> {
    // The library runs the future in a task of its own.
    Caller::current().scope(serve(params, pending, context, socket))
}

async fn serve(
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
    let sink = pending.accept().await?;
    let client = Client::new(sink, unsent, &context, &topic);
    let ended = tokio::select! {
        () = client.sink.closed() => return Ok(()),
        ended = async {
            let Err(ended) = match topic {
                Topic::Heads(blocks) => heads(&client, blocks).await,
                Topic::Logs(blocks, filter) => matching_logs(&client, blocks, &filter).await,
                Topic::Transactions { arrivals, full } => transactions(&client, arrivals, full).await,
                Topic::Syncing => syncing(&client).await,
            };
            ended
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
    context: Arc<Context>,
    labels: TopicLabels,
}

impl Drop for Client {
    fn drop(&mut self) {
        self.context.services.metrics.rpc_subscriptions.dec(&self.labels);
    }
}

impl Client {
    fn new(sink: SubscriptionSink, unsent: Unsent, context: &Arc<Context>, topic: &Topic) -> Self {
        let labels = TopicLabels::new(topic.name());
        context.services.metrics.rpc_subscriptions.inc(&labels);
        Self { sink, unsent, context: context.clone(), labels }
    }

    /// Sends the notification that `prepare` returns, if any. Subscriptions take turns at preparing
    /// and encoding, so that thousands of them cannot queue ahead of other clients' calls.
    async fn notify<T: Serialize>(
        &self,
        prepare: impl FnOnce() -> Result<Option<T>, Ended>,
    ) -> Result<(), Ended> {
        let turn = self.context.turns.acquire().await;
        let Some(message) = prepare()?.map(|it| serde_json::value::to_raw_value(&it)) else {
            return Ok(());
        };
        drop(turn);
        let message = message.map_err(|error| {
            tracing::error!(%error, "a notification cannot be encoded");
            Ended::Failed
        })?;
        let services = &self.context.services;
        let admitted = self.unsent.admit(message.get().len()).ok_or(Ended::Full)?;
        let sent = self.sink.send_timeout(message, services.limits.slow_client).await;
        sent.map_err(|_| Ended::TooSlow)?;
        admitted.queued();
        services.metrics.rpc_notifications.inc(&self.labels);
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
struct Blocks<T> {
    /// The last block reported. Initially the head at subscription time, so blocks that the client
    /// could already request are not reported.
    seen: Height,
    feed: Listener<T>,
}

impl<T> Blocks<T> {
    fn new(feed: Listener<T>, context: &Context) -> Self {
        Self { seen: context.heads().latest, feed }
    }

    async fn next(&mut self) -> Result<Weak<T>, Ended> {
        loop {
            let (height, block) = self.feed.recv().await.map_err(|error| lost(&error))?;
            match height.cmp(&self.seen.next()) {
                Ordering::Less => {}
                Ordering::Equal => {
                    self.seen = height;
                    return Ok(block);
                }
                // The feed could not read a block, and a client cannot see that logs are missing.
                Ordering::Greater => return Err(Ended::Failed),
            }
        }
    }
}

async fn heads(client: &Client, mut blocks: Blocks<Fresh>) -> Result<!, Ended> {
    loop {
        let block = blocks.next().await?;
        let header = || {
            let Fresh { sealed, .. } = &*block.upgrade().ok_or(Ended::Lagging)?;
            Ok(Some(sealed.timed_header(sealed.rpc_header(None))))
        };
        client.notify(header).await?;
    }
}

async fn matching_logs(
    client: &Client,
    mut blocks: Blocks<BlockLogs>,
    filter: &LogFilter,
) -> Result<!, Ended> {
    loop {
        let (block, mut matches) = (blocks.next().await?, None::<Matches>);
        while !matches.as_ref().is_some_and(Matches::is_done) {
            let log = || {
                let block = block.upgrade().ok_or(Ended::Lagging)?;
                Ok(matches.get_or_insert_with(|| block.matches(filter)).next(&block, filter))
            };
            client.notify(log).await?;
        }
    }
}

async fn transactions(
    client: &Client,
    mut arrivals: broadcast::Receiver<B256>,
    full: bool,
) -> Result<!, Ended> {
    loop {
        let hash = arrivals.recv().await.map_err(|error| lost(&error))?;
        if !full {
            client.notify(|| Ok(Some(hash))).await?;
            continue;
        }
        let raw = find_accepted(&client.context, hash).await.map_err(|_| Ended::Failed)?;
        let transaction = || {
            raw.map(|raw| eth_transaction(&raw, None, None)).transpose().map_err(|_| Ended::Failed)
        };
        client.notify(transaction).await?;
    }
}

/// Sends the state at once and then every change.
async fn syncing(client: &Client) -> Result<!, Ended> {
    let mut sent = None;
    loop {
        let status = match eth::syncing(client.context.clone(), Args::default()).await {
            Ok(SyncStatus::None) => None,
            Ok(SyncStatus::Info(info)) => Some(info),
            Err(_) => return Err(Ended::Failed),
        };
        if sent != Some(status.is_some()) {
            sent = Some(status.is_some());
            let message = status.map_or(PubSubSyncStatus::Simple(false), |info| {
                PubSubSyncStatus::Detailed(SyncStatusMetadata {
                    syncing: true,
                    starting_block: info.starting_block.saturating_to(),
                    current_block: info.current_block.saturating_to(),
                    highest_block: Some(info.highest_block.saturating_to()),
                })
            });
            client.notify(|| Ok(Some(message))).await?;
        }
        tokio::time::sleep(SYNC_POLL).await;
    }
}
