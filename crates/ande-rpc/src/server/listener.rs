//! The accept loop: bounded connections, slow headers cut off, graceful end; and who answers what.

use std::{
    convert::Infallible,
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Waker, ready},
    time::Duration,
};

use ande_telemetry::Gauge;
use axum::{Router, body::Body, extract::Request, response::Response};
use hyper::body::Incoming;
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::Sleep,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tower::{Service, ServiceExt as _};

use super::{
    header_timeout::{Arrivals, HeaderTimer, IDLE_TIMEOUT},
    response_headers,
};
use crate::context;

/// Pause after a failed accept, usually for want of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How long a client may take no byte of its answers, which wait in memory.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Path of JSON-RPC.
const RPC_PATH: &str = "/";

/// Answers requests. JSON-RPC, which is nearly all of them, does not go through the router, whose
/// boxed services take a tenth of the time of a short call.
pub(crate) struct Front<R> {
    /// JSON-RPC over HTTP and WebSocket.
    pub(crate) rpc: R,
    /// All other paths.
    pub(crate) routes: Router,
    pub(crate) context: Arc<context::Context>,
}

impl<R> Front<R>
where
    R: Service<Request, Response = Response, Error = Infallible> + Clone,
{
    async fn answer(&self, request: Request) -> Result<Response, Infallible> {
        let mut response = if request.uri().path() == RPC_PATH {
            self.rpc.clone().oneshot(request).await?
        } else {
            self.routes.clone().oneshot(request).await?
        };
        response_headers::add(&self.context, &mut response);
        Ok(response)
    }
}

/// What all listeners of one kind share.
pub(crate) struct Acceptor<R> {
    pub(crate) front: Front<R>,
    pub(crate) slots: Arc<Semaphore>,
    pub(crate) open: Option<Gauge>,
    pub(crate) head_timeout: Duration,
    pub(crate) grace: Duration,
    pub(crate) shutdown: CancellationToken,
    pub(crate) connections: TaskTracker,
}

impl<R> Acceptor<R>
where
    R: Service<Request, Response = Response, Error = Infallible> + Clone + Send + Sync + 'static,
    R::Future: Send,
{
    /// Accepts until the shutdown.
    pub(crate) async fn run(self: Arc<Self>, listener: TcpListener) {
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
            let Ok(slot) = self.slots.clone().try_acquire_owned() else {
                tracing::debug!("connection refused: too many are open");
                continue;
            };
            // Answers are small and complete; waiting for more to send costs 40 ms.
            let _ = stream.set_nodelay(true);
            let connection = Connection::new(stream, slot, self.open.clone());
            self.connections.spawn(self.clone().serve(connection));
        }
    }

    async fn serve(self: Arc<Self>, connection: Connection<TcpStream>) {
        let (acceptor, was_used) = (self.clone(), Arc::new(AtomicBool::new(false)));
        let used = was_used.clone();
        let answer = hyper::service::service_fn(move |request: hyper::Request<Incoming>| {
            used.store(true, Ordering::Relaxed);
            let acceptor = acceptor.clone();
            async move { acceptor.front.answer(request.map(Body::new)).await }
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

/// A connection that counts as open until it is dropped, also after an upgrade.
///
/// While the client takes no answers nothing more is read from it: over a WebSocket it could send
/// calls for ever, and every answer would wait in memory.
struct Connection<S> {
    stream: S,
    open: Option<Gauge>,
    _slot: OwnedSemaphorePermit,
    arrivals: Arrivals,
    /// While an answer waits for the client to take it: until when.
    blocked: Option<Pin<Box<Sleep>>>,
    /// Who wanted to read meanwhile.
    reader: Option<Waker>,
}

impl<S> Connection<S> {
    fn new(stream: S, slot: OwnedSemaphorePermit, open: Option<Gauge>) -> Self {
        if let Some(open) = &open {
            open.inc();
        }
        let arrivals = Arrivals::default();
        Self { stream, open, _slot: slot, arrivals, blocked: None, reader: None }
    }

    /// Notes whether a write had to wait, and fails it when that takes too long.
    fn wrote(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        let written = match written {
            Poll::Ready(written) => written,
            Poll::Pending => {
                let sleep = || Box::pin(tokio::time::sleep(STALL_TIMEOUT));
                ready!(self.blocked.get_or_insert_with(sleep).as_mut().poll(cx));
                Err(io::ErrorKind::TimedOut.into())
            }
        };
        self.blocked.take_if(|_| written.is_ok());
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
        Poll::Ready(written)
    }
}

impl<S> Drop for Connection<S> {
    fn drop(&mut self) {
        if let Some(open) = &self.open {
            open.dec();
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Connection<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(deadline) = &self.blocked {
            if deadline.is_elapsed() {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            self.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let before = buf.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(cx, buf);
        if buf.filled().len() > before {
            self.arrivals.note();
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Connection<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, buf);
        self.wrote(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, bufs);
        self.wrote(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests {
    use futures::poll;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn a_client_that_takes_no_answers_is_not_read_from() {
        let slots = Arc::new(Semaphore::new(1));
        let open = Gauge::default();
        let (mut client, server) = tokio::io::duplex(8);
        let slot = slots.clone().try_acquire_owned().unwrap();
        let connection = Connection::new(server, slot, Some(open.clone()));
        let (mut reading, mut writing) = tokio::io::split(connection);

        client.write_all(b"call").await.unwrap();
        let mut answers = Box::pin(writing.write_all(b"ten bytes!"));
        assert!(poll!(answers.as_mut()).is_pending(), "eight fit");
        let mut call = [0; 4];
        let mut read = Box::pin(reading.read_exact(&mut call));
        assert!(poll!(read.as_mut()).is_pending(), "the call waits with the answers");

        // The reader is woken by the end of the write, not by its own stream.
        let reader = async { read.await.map(|read| read == 4) };
        let taker = async {
            let mut answer = [0; 10];
            client.read_exact(&mut answer).await.map(|read| read == 10)
        };
        let (read, taken, wrote) = tokio::join!(reader, taker, answers);
        assert!(read.unwrap() && taken.unwrap());
        wrote.unwrap();
        assert_eq!(&call, b"call");

        drop((reading, writing));
        assert_eq!((open.get(), slots.available_permits()), (0, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_takes_nothing_for_long_is_cut_off() {
        let (_client, server) = tokio::io::duplex(8);
        let slot = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        let (mut reading, mut writing) = tokio::io::split(Connection::new(server, slot, None));
        let both = async { tokio::join!(writing.write_all(b"ten bytes!"), reading.read_u8()) };
        let (wrote, read) = tokio::time::timeout(2 * STALL_TIMEOUT, both).await.unwrap();
        assert_eq!(wrote.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}
