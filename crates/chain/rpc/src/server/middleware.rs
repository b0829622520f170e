//! Middleware around every JSON-RPC call: limits, metrics and batches.

use std::{borrow::Cow, future::Future, sync::Arc};

use ande_net::http_server::{Client, Room, Shed, Unsent};
use futures::{
    future::Either,
    stream::{FuturesOrdered, StreamExt as _},
};
use jsonrpsee::{
    core::middleware::{Batch, BatchEntry, BatchEntryErr, Notification, RpcServiceT},
    server::{BatchResponseBuilder, MethodResponse},
    types::{ErrorObjectOwned, Id, Request, error::reject_too_big_batch_response},
};
use tokio::sync::Semaphore;

use super::{
    batch_subscriptions::BatchSubscriptions,
    calls::{Calls, timed_out},
    transaction_batch::TransactionBatch,
};
use crate::{
    Namespace, error_codes,
    methods::{SEND, SUBSCRIBE, UNSUBSCRIBE, WAITING},
};

/// geth's message for a subscription over HTTP.
const NO_NOTIFICATIONS: &str = "notifications not supported";
/// Message for a response that does not fit into the budget for unread responses.
pub(crate) const RESPONSE_BUDGET_EXCEEDED: &str =
    "too many large responses are waiting for their clients";
/// Message for a request that is rejected because of overload.
pub(crate) const OVERLOADED: &str = "too many requests at the same time";

/// Message for a transaction sent to a read-only node. IPPAN-L2's followers use the same text.
const READS_ONLY: &str = "not leader - reads only";

/// Marks the response to a single call that this node never serves to clients.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Forbidden;

/// Marks the response to a single `admin_*` call that lacks the token.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unauthorized;

/// Message for an `admin_*` call that lacks the token.
const NEEDS_TOKEN: &str = "unauthorized: send the token of ops.admin_token_file, by default admin.token in \
    the data directory, as `Authorization: Bearer TOKEN`";

/// Wraps the dispatcher for one HTTP request or one WebSocket: metrics, a time limit, geth's text
/// for unknown methods, and batches whose calls overlap.
#[derive(Clone)]
pub(crate) struct CallMiddleware<S> {
    pub(crate) inner: S,
    pub(crate) all: Arc<Calls>,
    /// This bounds the one client, so that none takes the place of all others.
    pub(crate) own: Arc<Semaphore>,
    pub(crate) client: Client,
    /// The responses queued for the WebSocket; `None` over HTTP.
    pub(crate) socket: Option<Unsent>,
    /// Whether the client may call the `admin_*` methods.
    pub(crate) is_admin: bool,
}

impl<S> RpcServiceT for CallMiddleware<S>
where
    S: RpcServiceT<
            MethodResponse = MethodResponse,
            BatchResponse = MethodResponse,
            NotificationResponse = MethodResponse,
        > + Clone
        + Send
        + Sync
        + 'static,
{
    type MethodResponse = MethodResponse;
    type NotificationResponse = MethodResponse;
    type BatchResponse = MethodResponse;

    fn call<'a>(&self, request: Request<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let this = self.clone();
        self.for_client(async move {
            let forbidden = this.all.forbids(&request.method);
            let lacks_token = this.lacks_token(&request.method);
            let room = this.room();
            let mut answer = this.queued(this.observed(request, &room).await, room);
            if forbidden {
                answer.extensions_mut().insert(Forbidden);
            } else if lacks_token {
                answer.extensions_mut().insert(Unauthorized);
            }
            answer
        })
    }

    fn batch<'a>(&self, batch: Batch<'a>) -> impl Future<Output = MethodResponse> + Send + 'a {
        let this = self.clone();
        self.for_client(async move {
            let room = this.room();
            if let Some(batch) = TransactionBatch::detect(&batch, &this.all, &this.own) {
                return this.queued(this.transactions(batch, &room).await, room);
            }
            let subscriptions = BatchSubscriptions::default();
            let answer = this.entries(batch, &room, &subscriptions).await;
            subscriptions.release(this.queued(answer, room)).await
        })
    }

    fn notification<'a>(
        &self,
        notification: Notification<'a>,
    ) -> impl Future<Output = MethodResponse> + Send + 'a {
        let this = self.clone();
        self.for_client(async move {
            this.without_id(notification).await;
            MethodResponse::notification()
        })
    }
}

impl<S> CallMiddleware<S> {
    /// Charges the work on a WebSocket message to its client. The library runs each message in a task
    /// of its own, whereas the [front](super::front) has already done this for an HTTP request.
    fn for_client<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<S, F> {
        if self.socket.is_none() {
            return Either::Left(work);
        }
        let all = self.all.clone();
        let work = Box::pin(work);
        Either::Right(
            self.client.caller().scope(async move { all.context.turns.in_turns(work).await }),
        )
    }
}

impl<S> CallMiddleware<S>
where
    S: RpcServiceT<MethodResponse = MethodResponse>,
{
    fn lacks_token(&self, method: &str) -> bool {
        !self.is_admin
            && Namespace::from_method(method) == Some(Namespace::Admin)
            && self.all.methods.contains(method)
    }

    fn room(&self) -> Room {
        self.socket.as_ref().map_or_else(|| self.client.room(), Unsent::room)
    }

    /// Counts a complete response against the budget until its client has read it.
    fn queued(&self, mut answer: MethodResponse, room: Room) -> MethodResponse {
        match &self.socket {
            // It has gone out by itself.
            Some(_) if answer.is_subscription() => {}
            Some(socket) => socket.queue(size(&answer)),
            None => drop(answer.extensions_mut().insert(Arc::new(room))),
        }
        answer
    }

    /// Counts a call's response against the budget, or returns the error that replaces it.
    fn kept(
        &self,
        id: Id<'_>,
        answer: MethodResponse,
        room: &Room,
    ) -> Result<MethodResponse, MethodResponse> {
        let has_room = |answer: &MethodResponse| room.grow(size(answer));
        if answer.is_subscription() || has_room(&answer) {
            return Ok(answer);
        }
        self.all.shed(Shed::ResponseBytes);
        // The id may be what is large.
        Err(Some(no_room(id)).filter(has_room).unwrap_or_else(|| no_room(Id::Null)))
    }

    async fn transactions(&self, mut batch: TransactionBatch<'_>, room: &Room) -> MethodResponse {
        let most = self.all.limits().answer_bytes as usize;
        let mut answers = BatchResponseBuilder::new_with_limit(most);
        while let Some((took, list)) = batch.next().await {
            for (id, answer) in list {
                let (Ok(answer) | Err(answer)) = self.kept(id, answer, room);
                self.all.count(SEND, &answer, took);
                if let Err(refusal) = answers.append(answer) {
                    return refusal;
                }
            }
        }
        MethodResponse::from_batch(answers.finish())
    }

    async fn entries(
        &self,
        batch: Batch<'_>,
        room: &Room,
        subscriptions: &BatchSubscriptions,
    ) -> MethodResponse {
        let (limits, mut notified) = (self.all.limits(), false);
        let most = limits.answer_bytes as usize;
        let mut answers = BatchResponseBuilder::new_with_limit(most);
        // Calls start in order and their responses keep that order, but they run concurrently.
        let mut entries = batch.into_iter();
        let mut calls = FuturesOrdered::new();
        let mut marks = self.all.context.filters.marks();
        loop {
            while calls.len() < limits.batch_concurrency.max(1) {
                let Some(mut entry) = entries.next() else { break };
                if let Ok(BatchEntry::Call(call)) = &mut entry {
                    marks.before(call);
                    if call.method == SUBSCRIBE {
                        call.extensions.insert(subscriptions.clone());
                    }
                }
                calls.push_back(async {
                    let answer = self.entry(entry, room).await?;
                    // Outside a batch such a response goes out by itself, so `kept` has not counted it.
                    let fits = !answer.is_subscription() || room.grow(size(&answer));
                    Some(if fits { within(most, answer, room) } else { Err(no_room(Id::Null)) })
                });
            }
            match calls.next().await {
                None => break,
                Some(None) => notified = true,
                Some(Some(answer)) => {
                    if let Err(refusal) = answer.and_then(|answer| answers.append(answer)) {
                        return refusal;
                    }
                }
            }
        }
        marks.sent();
        if answers.is_empty() && notified {
            MethodResponse::notification()
        } else {
            MethodResponse::from_batch(answers.finish())
        }
    }

    async fn entry(
        &self,
        entry: Result<BatchEntry<'_>, BatchEntryErr<'_>>,
        room: &Room,
    ) -> Option<MethodResponse> {
        let (error, id) = match entry {
            Ok(BatchEntry::Call(request)) => return Some(self.observed(request, room).await),
            Ok(BatchEntry::Notification(call)) => {
                self.without_id(call).await;
                return None;
            }
            Err(invalid) => invalid.into_parts(),
        };
        let (Ok(answer) | Err(answer)) =
            self.kept(id.clone(), MethodResponse::error(id, error), room);
        Some(answer)
    }

    /// Runs a notification (a call without an id) and sends no response. Over WebSocket, jsonrpsee
    /// also treats a call as a notification if its id is neither a string nor an integer.
    async fn without_id(&self, call: Notification<'_>) {
        let Notification { jsonrpc, method, params, extensions } = call;
        // A subscription would send its response separately.
        if method != SUBSCRIBE {
            let request = Request { jsonrpc, id: Id::Null, method, params, extensions };
            self.observed(request, &self.room()).await;
        }
    }

    async fn observed(&self, request: Request<'_>, room: &Room) -> MethodResponse {
        let known = self.all.methods.get(request.method.as_ref()).copied();
        let started = std::time::Instant::now();
        let (id, mut marks) = (request.id.clone(), self.all.context.filters.marks());
        marks.before(&request);
        let answer = if self.all.forbids(&request.method) {
            failure(id.clone(), error_codes::NOT_SERVED, READS_ONLY.into())
        } else if self.lacks_token(&request.method) {
            failure(id.clone(), error_codes::FAILED, NEEDS_TOKEN.into())
        } else if known.is_some() {
            match (self.own.try_acquire(), self.all.admitted.try_acquire(1)) {
                (Ok(_own), Some(_admitted)) => self.limited(id.clone(), request).await,
                _ => {
                    self.all.shed(Shed::Calls);
                    failure(id.clone(), error_codes::LIMIT_EXCEEDED, OVERLOADED.into())
                }
            }
        } else {
            let name: String = request.method.chars().take(100).collect();
            let text = format!("the method {name} does not exist/is not available");
            failure(id.clone(), error_codes::NOT_SERVED, text.into())
        };
        let (Ok(answer) | Err(answer)) = self.kept(id, answer, room).inspect(|_| marks.sent());
        self.all.count(known.unwrap_or("other"), &answer, started.elapsed());
        answer
    }

    async fn limited(&self, id: Id<'_>, request: Request<'_>) -> MethodResponse {
        let work = async {
            let _parameters = self.all.parameters.reserve(request.params().as_str()).await;
            // Calls that wait for a block have their own limit and do not take a work permit.
            let _working = match request.method.as_ref() {
                WAITING => None,
                _ => Some(self.all.working.acquire().await),
            };
            let subscribes = [SUBSCRIBE, UNSUBSCRIBE].contains(&request.method.as_ref());
            let id = request.id.clone().into_owned();
            let answer = self.inner.call(request).await;
            // HTTP cannot deliver notifications.
            if subscribes && answer.as_error_code() == Some(error_codes::INTERNAL) {
                return failure(id, error_codes::NOT_SERVED, NO_NOTIFICATIONS.into());
            }
            answer
        };
        match tokio::time::timeout(self.all.limits().call_timeout, work).await {
            Ok(answer) => answer,
            Err(_) => MethodResponse::error(id, timed_out()),
        }
    }
}

/// An answer of a batch that has at most so many bytes with it. Else the answer to the whole batch, and this one does
/// not wait for those before it.
fn within(
    most: usize,
    answer: MethodResponse,
    room: &Room,
) -> Result<MethodResponse, MethodResponse> {
    if room.bytes() <= most {
        return Ok(answer);
    }
    room.free(size(&answer));
    Err(MethodResponse::error(Id::Null, reject_too_big_batch_response(most)))
}

fn size(answer: &MethodResponse) -> usize {
    answer.as_json().get().len()
}

fn no_room(id: Id<'_>) -> MethodResponse {
    failure(id, error_codes::LIMIT_EXCEEDED, RESPONSE_BUDGET_EXCEEDED.into())
}

fn failure(id: Id<'_>, code: i32, text: Cow<'static, str>) -> MethodResponse {
    MethodResponse::error(id, error(code, text))
}

fn error(code: i32, text: Cow<'static, str>) -> ErrorObjectOwned {
    ErrorObjectOwned::owned(code, text, None::<()>)
}
