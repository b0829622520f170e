//! The accept loop, with connection limits, header timeouts and graceful shutdown.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ande_util::telemetry::{CounterFamily, Gauge, RejectionLabels};
use axum::{
    Router,
    body::{Body, HttpBody as _},
    extract::Request,
    http::{HeaderValue, StatusCode, Version, header},
    response::{IntoResponse as _, Response},
};
use hyper::{body::Incoming, upgrade::OnUpgrade};
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
};
use tokio::{
    net::{TcpListener, TcpStream},
    runtime::Handle,
};
use tokio_util::{
    sync::CancellationToken,
    task::{AbortOnDropHandle, TaskTracker},
};
use tower::ServiceExt as _;

use crate::http_server::{
    AnswerBudget, Client, Limits, Shed,
    capacity::Capacity,
    client::Link,
    connection::Connection,
    header_timeout::{HeaderTimer, IDLE_TIMEOUT},
    streams::Stream,
};

/// Delay after a failed accept, which usually means a lack of file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Read buffer of an HTTP/1 connection, and so the maximum size of its headers. hyper's default is
/// 408 KiB.
const BUFFER_BYTES: usize = 32 << 10;
/// Unread request bytes of an HTTP/2 connection: the protocol's initial window. hyper's default is
/// 1 MiB.
const WINDOW_BYTES: u32 = 65_535;
/// Maximum number of bytes that [`Answer::runtime_for`] sees.
const START_BYTES: usize = 16;

/// The request handler of a server.
pub trait Answer: Send + Sync + 'static {
    /// The request also has `client` among its extensions. A WebSocket handshake has the
    /// [`Unsent`](crate::http_server::Unsent) and the [`Hangup`](crate::http_server::Hangup) of its connection there too.
    fn answer(&self, request: Request, client: &Client) -> impl Future<Output = Response> + Send;

    /// Returns the runtime for a connection whose first bytes are `start`, if it is not that of the
    /// server. The connection's requests then need no handover between threads.
    fn runtime_for(&self, _start: &[u8]) -> Option<&Handle> {
        None
    }
}

impl Answer for Router {
    async fn answer(&self, request: Request, _: &Client) -> Response {
        let Ok(response) = self.clone().oneshot(request).await;
        response
    }
}

/// Serves HTTP/1 and HTTP/2.
#[derive(Debug)]
pub struct Server<A> {
    /// The request handler.
    pub front: A,
    /// Limits on the resources of clients.
    pub limits: Limits,
    /// The memory budget for unread responses.
    pub budget: AnswerBudget,
    /// Counts open connections.
    pub open: Gauge,
    /// Counts what the server itself sheds. `front` counts the requests that it rejects.
    pub shed: CounterFamily<RejectionLabels>,
    /// Stops the server.
    pub shutdown: CancellationToken,
}

impl<A: Answer> Server<A> {
    /// Serves until the shutdown, then lets open requests finish.
    pub async fn run(self, listeners: Vec<TcpListener>) {
        let Self { front, limits, budget, open, shed, shutdown } = self;
        let capacity = Capacity::new(limits, budget, open, shed);
        let (server, tasks) = (Arc::new(Running { front, capacity, shutdown }), TaskTracker::new());
        futures::future::join_all(listeners.into_iter().map(|it| server.accept(it, &tasks))).await;
        tasks.close();
        tasks.wait().await;
    }
}

struct Running<A> {
    front: A,
    capacity: Arc<Capacity>,
    shutdown: CancellationToken,
}

impl<A: Answer> Running<A> {
    async fn accept(self: &Arc<Self>, listener: TcpListener, tasks: &TaskTracker) {
        loop {
            let (stream, address) = tokio::select! {
                () = self.shutdown.cancelled() => return,
                accepted = listener.accept() => match accepted {
                    Ok(accepted) => accepted,
                    Err(error) => {
                        tracing::warn!(%error, "a connection cannot be accepted");
                        tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                        continue;
                    }
                },
            };
            // Responses are small and complete, so Nagle's algorithm would only add 40 ms.
            let _ = stream.set_nodelay(true);
            let usage = self.capacity.addresses.usage(address.ip());
            tasks.spawn(self.clone().assign(stream, Link::new(self.capacity.clone(), usage)));
        }
    }

    /// Waits for the first bytes of a connection, and serves it on the runtime that they select.
    async fn assign(self: Arc<Self>, stream: TcpStream, link: Arc<Link>) {
        let mut start = [0; START_BYTES];
        let length = tokio::select! {
            peeked = stream.peek(&mut start) => peeked.unwrap_or_default(),
            () = tokio::time::sleep(self.unused_timeout()) => return,
            () = link.abort.cancelled() => return,
            () = self.shutdown.cancelled() => return,
        };
        // A connection beyond the limits must be rejected or evicted even if other threads are busy.
        let runtime = self.front.runtime_for(&start[..length]).filter(|_| link.is_within_limits());
        let runtime = runtime.filter(|runtime| runtime.id() != Handle::current().id());
        let Some(runtime) = runtime.cloned() else { return self.serve(stream, link).await };
        link.is_moved.store(true, Ordering::SeqCst);
        // The socket moves too, or this runtime's threads would still wake for each request.
        let Ok(stream) = stream.into_std() else { return };
        let serving = runtime.spawn(async move {
            if let Ok(stream) = TcpStream::from_std(stream) {
                self.serve(stream, link).await;
            }
        });
        drop(AbortOnDropHandle::new(serving).await);
    }

    /// Returns the time after which a connection without any request is closed.
    fn unused_timeout(&self) -> Duration {
        IDLE_TIMEOUT.max(self.capacity.limits.head_timeout)
    }

    async fn serve(self: Arc<Self>, stream: TcpStream, link: Arc<Link>) {
        let connection = Connection::new(stream, link.clone(), self.shutdown.clone());
        let (abort, closing) = (link.abort.clone(), self.shutdown.child_token());
        let was_used = Arc::new(AtomicBool::new(false));
        let (server, used, close) = (self.clone(), was_used.clone(), closing.clone());
        let answer = hyper::service::service_fn(move |request: hyper::Request<Incoming>| {
            used.store(true, Ordering::Relaxed);
            let client = Client::new(link.clone(), request.headers());
            // This runs outside the future, because hyper may read again before it polls the
            // future.
            let request = prepare(request.map(Body::new), &client);
            let (server, close) = (server.clone(), close.clone());
            async move { Ok::<_, !>(server.respond(request, &client, &close).await) }
        });
        let limits = &self.capacity.limits;
        // hyper waits without a timeout for the first request of an HTTP/2 connection.
        let never_used = async {
            tokio::time::sleep(self.unused_timeout()).await;
            !was_used.load(Ordering::Relaxed)
        };
        let mut builder = auto::Builder::new(TokioExecutor::new());
        let timer = HeaderTimer::new(connection.arrivals.clone(), IDLE_TIMEOUT);
        builder
            .http1()
            .timer(timer)
            .header_read_timeout(limits.head_timeout)
            .max_buf_size(BUFFER_BYTES);
        builder
            .http2()
            .timer(TokioTimer::new())
            .keep_alive_interval(IDLE_TIMEOUT)
            .initial_connection_window_size(WINDOW_BYTES)
            .initial_stream_window_size(WINDOW_BYTES);
        let serving = builder.serve_connection_with_upgrades(TokioIo::new(connection), answer);
        let mut serving = std::pin::pin!(serving);
        let finished = tokio::select! {
            result = serving.as_mut() => Some(result),
            true = never_used => return,
            () = abort.cancelled() => return,
            () = closing.cancelled() => None,
        };
        let result = match finished {
            Some(result) => result,
            None => {
                serving.as_mut().graceful_shutdown();
                let finishing = tokio::time::timeout(limits.grace, serving);
                match abort.run_until_cancelled(finishing).await {
                    Some(Ok(result)) => result,
                    _ => Err("the connection did not finish in time".into()),
                }
            }
        };
        if let Err(error) = result {
            tracing::trace!(%error, "a connection ended with an error");
        }
    }

    /// Cancels `close` if the connection must end with this response.
    async fn respond(
        &self,
        request: Option<Request>,
        client: &Client,
        close: &CancellationToken,
    ) -> Response {
        let link = &client.link;
        let Some(request) = request else {
            let text = "send nothing after a WebSocket handshake before its response\n";
            return last((StatusCode::BAD_REQUEST, text).into_response());
        };
        if request.version() != Version::HTTP_2 {
            let response = self.front.answer(request, client).await;
            let is_upgraded = response.status() == StatusCode::SWITCHING_PROTOCOLS;
            return match (is_upgraded, link.websocket.get().is_some()) {
                (true, true) => response,
                (true, false) => last(StatusCode::BAD_REQUEST.into_response()),
                (false, false) if client.exceeded_limit().is_none() => response,
                (false, _) => last(response),
            };
        }
        let Some(stream) = Stream::open(link) else {
            self.capacity.count(Shed::Streams);
            return (StatusCode::TOO_MANY_REQUESTS, [(header::RETRY_AFTER, "1")]).into_response();
        };
        let response = self.front.answer(request, client).await;
        if client.exceeded_limit().is_some() {
            close.cancel();
        }
        stream.respond(link, response)
    }
}

/// Adds the extensions of a request. None for a WebSocket handshake that is followed by other
/// bytes.
fn prepare(mut request: Request, client: &Client) -> Option<Request> {
    let mut protocols = request.headers().get_all(header::UPGRADE).iter();
    if protocols.any(|it| it.as_bytes().eq_ignore_ascii_case(b"websocket")) {
        if !request.body().is_end_stream() {
            return None;
        }
        request.extensions_mut().insert(client.begin_websocket()?.unsent.clone());
        request.extensions_mut().insert(client.link.hangup.clone());
    } else {
        // hyper would hand over the connection whatever the status is, and its bytes would bypass
        // the request budget.
        request.extensions_mut().remove::<OnUpgrade>();
    }
    request.extensions_mut().insert(client.clone());
    Some(request)
}

/// Makes `response` the last one of its HTTP/1 connection.
fn last(mut response: Response) -> Response {
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

#[cfg(test)]
mod tests;
