//! The accept loop: bounded connections, slow headers cut off, graceful end.

use std::{
    convert::Infallible,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use ande_telemetry::Gauge;
use axum::{Router, body::Body, extract::Request, http::header, response::Response};
use hyper::body::Incoming;
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::Semaphore,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tower::ServiceExt as _;

use crate::{
    AnswerBudget,
    connection::Connection,
    header_timeout::{HeaderTimer, IDLE_TIMEOUT},
};

/// Pause after a failed accept, usually for want of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Who answers the requests of a server.
pub trait Answer: Send + Sync + 'static {
    /// A request for an upgrade has the [`Unsent`](crate::Unsent) and the [`Hangup`](crate::Hangup) of its connection
    /// among its extensions.
    fn answer(&self, request: Request) -> impl Future<Output = Response> + Send;
}

impl Answer for Router {
    async fn answer(&self, request: Request) -> Response {
        let Ok(response) = self.clone().oneshot(request).await;
        response
    }
}

/// Serves HTTP/1 and HTTP/2.
#[derive(Debug)]
pub struct Server<A> {
    /// Who answers.
    pub front: A,
    /// Open connections of all listeners; more are closed at once.
    pub connections: usize,
    /// Counts them.
    pub open: Gauge,
    /// Where the answers of upgraded connections count.
    pub budget: AnswerBudget,
    /// Time for the head of a request to arrive.
    pub head_timeout: Duration,
    /// Time for open requests to finish at the end.
    pub grace: Duration,
    /// Ends it.
    pub shutdown: CancellationToken,
}

impl<A: Answer> Server<A> {
    /// Serves until the shutdown, then lets open requests finish.
    pub async fn run(self, listeners: Vec<TcpListener>) {
        let (slots, tasks) = (Arc::new(Semaphore::new(self.connections)), TaskTracker::new());
        let server = Arc::new(self);
        let accepting = listeners.into_iter().map(|it| server.accept(it, &slots, &tasks));
        futures::future::join_all(accepting).await;
        tasks.close();
        tasks.wait().await;
    }

    async fn accept(
        self: &Arc<Self>,
        listener: TcpListener,
        slots: &Arc<Semaphore>,
        tasks: &TaskTracker,
    ) {
        loop {
            let stream = tokio::select! {
                () = self.shutdown.cancelled() => return,
                accepted = listener.accept() => match accepted {
                    Ok((stream, _)) => stream,
                    Err(error) => {
                        tracing::warn!(%error, "a connection cannot be accepted");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                        continue;
                    }
                },
            };
            let Ok(slot) = slots.clone().try_acquire_owned() else {
                tracing::debug!("connection refused: too many are open");
                continue;
            };
            // Answers are small and complete; waiting for more to send costs 40 ms.
            let _ = stream.set_nodelay(true);
            let connection = Connection::new(
                stream,
                slot,
                self.open.clone(),
                self.budget.client(),
                self.shutdown.clone(),
            );
            tasks.spawn(self.clone().serve(connection));
        }
    }

    async fn serve(self: Arc<Self>, connection: Connection<TcpStream>) {
        let was_used = Arc::new(AtomicBool::new(false));
        let (server, used) = (self.clone(), was_used.clone());
        let (unsent, hangup) = (connection.unsent.clone(), connection.hangup.clone());
        let answer = hyper::service::service_fn(move |mut request: hyper::Request<Incoming>| {
            used.store(true, Ordering::Relaxed);
            if request.headers().contains_key(header::UPGRADE) {
                request.extensions_mut().insert(unsent.clone());
                request.extensions_mut().insert(hangup.clone());
            }
            let server = server.clone();
            async move { Ok::<_, Infallible>(server.front.answer(request.map(Body::new)).await) }
        });
        // The library waits without a limit for the bytes that tell HTTP/1 from HTTP/2.
        let never_used = async {
            tokio::time::sleep(IDLE_TIMEOUT.max(self.head_timeout)).await;
            !was_used.load(Ordering::Relaxed)
        };
        let mut builder = auto::Builder::new(TokioExecutor::new());
        let timer = HeaderTimer::new(connection.arrivals.clone(), IDLE_TIMEOUT);
        builder.http1().timer(timer).header_read_timeout(self.head_timeout);
        builder.http2().timer(TokioTimer::new()).keep_alive_interval(IDLE_TIMEOUT);
        let serving = builder.serve_connection_with_upgrades(TokioIo::new(connection), answer);
        let mut serving = std::pin::pin!(serving);
        let finished = tokio::select! {
            result = serving.as_mut() => Some(result),
            true = never_used => return,
            () = self.shutdown.cancelled() => None,
        };
        let result = match finished {
            Some(result) => result,
            None => {
                serving.as_mut().graceful_shutdown();
                match tokio::time::timeout(self.grace, serving).await {
                    Ok(result) => result,
                    Err(_) => Err("not finished in time".into()),
                }
            }
        };
        if let Err(error) = result {
            tracing::trace!(%error, "a connection ended with an error");
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    /// Payload of the next frame of HTTP/2 that is of this kind; none when the connection has ended.
    async fn frame(client: &mut TcpStream, kind: u8) -> Option<Vec<u8>> {
        loop {
            let mut head = [0; 9];
            client.read_exact(&mut head).await.ok()?;
            let mut payload = vec![0; u16::from_be_bytes([head[1], head[2]]).into()];
            client.read_exact(&mut payload).await.ok()?;
            if head[3] == kind {
                return Some(payload);
            }
        }
    }

    async fn later(time: Duration) {
        tokio::time::pause();
        tokio::time::advance(time).await;
        tokio::time::resume();
    }

    #[tokio::test]
    async fn a_client_of_http_2_that_answers_no_ping_loses_its_connection() {
        const HEADERS: u8 = 1;
        const SETTINGS: u8 = 4;
        const PING: u8 = 6;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let server = Server {
            front: Router::new(),
            connections: 1,
            open: Gauge::default(),
            budget: AnswerBudget::new(0),
            head_timeout: IDLE_TIMEOUT,
            grace: IDLE_TIMEOUT,
            shutdown: CancellationToken::new(),
        };
        tokio::spawn(server.run(vec![listener]));
        client.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        client.write_all(&[0, 0, 0, SETTINGS, 0, 0, 0, 0, 0]).await.unwrap();
        // GET http / as the whole of stream 1.
        client.write_all(&[0, 0, 3, HEADERS, 5, 0, 0, 0, 1, 0x82, 0x86, 0x84]).await.unwrap();
        frame(&mut client, HEADERS).await.expect("an answer");

        for is_pinged in [true, false] {
            later(IDLE_TIMEOUT + Duration::from_secs(1)).await;
            let ping = tokio::time::timeout(Duration::from_secs(30), frame(&mut client, PING));
            assert_eq!(ping.await.expect("neither a ping nor an end").is_some(), is_pinged);
        }
    }
}
