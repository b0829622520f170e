//! A connection whose client must take its answers.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, Waker, ready},
    time::Duration,
};

use ande_telemetry::Gauge;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::OwnedSemaphorePermit,
    time::Sleep,
};
use tokio_util::sync::CancellationToken;

use crate::{Hangup, Unsent, header_timeout::Arrivals};

/// How long a client may take no byte of its answers, which wait in memory.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes of answers above which a client must take some before it is heard again.
const BACKLOG: usize = 1 << 20;

/// The frame with which the library of WebSockets ends a session: code 1000, after which web3.js does not connect again.
const NORMAL_CLOSURE: [u8; 4] = [0x88, 2, 0x03, 0xe8];
/// The same with 1012.
const SERVICE_RESTART: [u8; 4] = [0x88, 2, 0x03, 0xf4];

/// A connection that counts as open until it is dropped, also after an upgrade.
///
/// While the client takes no answers nothing more is read from it: over a WebSocket it could send
/// calls for ever, and every answer would wait in memory.
pub(crate) struct Connection<S> {
    stream: S,
    open: Gauge,
    _slot: OwnedSemaphorePermit,
    pub(crate) arrivals: Arrivals,
    pub(crate) unsent: Unsent,
    pub(crate) hangup: Hangup,
    /// That of the server.
    shutdown: CancellationToken,
    /// While an answer waits for the client to take it: until when.
    blocked: Option<Pin<Box<Sleep>>>,
    /// Who wanted to read meanwhile.
    reader: Option<Waker>,
    /// Why a write failed. Nothing more is read then, so that the session ends and its answers go.
    failure: Option<io::ErrorKind>,
}

impl<S> Connection<S> {
    pub(crate) fn new(
        stream: S,
        slot: OwnedSemaphorePermit,
        open: Gauge,
        unsent: Unsent,
        shutdown: CancellationToken,
    ) -> Self {
        open.inc();
        let (arrivals, hangup, blocked, reader, failure) = Default::default();
        Self {
            stream,
            open,
            _slot: slot,
            arrivals,
            unsent,
            hangup,
            shutdown,
            blocked,
            reader,
            failure,
        }
    }

    /// Notes whether a write had to wait, and fails it when that takes too long.
    fn wrote(
        &mut self,
        cx: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        let written = match written {
            Poll::Ready(written) => written,
            // The goodbye of a WebSocket would wait as long again.
            Poll::Pending if self.failure.is_some() => Err(io::ErrorKind::TimedOut.into()),
            Poll::Pending => {
                let sleep = || Box::pin(tokio::time::sleep(STALL_TIMEOUT));
                ready!(self.blocked.get_or_insert_with(sleep).as_mut().poll(cx));
                Err(io::ErrorKind::TimedOut.into())
            }
        };
        self.blocked = None;
        match &written {
            Ok(bytes) => self.unsent.written(*bytes),
            Err(error) => self.failure = Some(error.kind()),
        }
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
        Poll::Ready(written)
    }
}

impl<S> Drop for Connection<S> {
    fn drop(&mut self) {
        self.open.dec();
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Connection<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(failure) = self.failure {
            return Poll::Ready(Err(failure.into()));
        }
        if self.hangup.is_wanted(cx.waker()) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        if self.blocked.is_some() || self.unsent.bytes() > BACKLOG {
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
        let is_sent_away = buf == NORMAL_CLOSURE
            && (self.shutdown.is_cancelled() || self.hangup.is_wanted(cx.waker()));
        let buf = if is_sent_away { &SERVICE_RESTART } else { buf };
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
    use std::sync::Arc;

    use futures::poll;
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream},
        sync::Semaphore,
    };

    use super::*;
    use crate::AnswerBudget;

    /// A client and its connection, between which so many bytes fit.
    fn connect(buffer: usize) -> (DuplexStream, Connection<DuplexStream>) {
        let (client, server) = tokio::io::duplex(buffer);
        let slot = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        (
            client,
            Connection::new(
                server,
                slot,
                Gauge::default(),
                AnswerBudget::new(0).client(),
                CancellationToken::new(),
            ),
        )
    }

    #[tokio::test]
    async fn a_client_is_heard_again_when_its_backlog_is_short() {
        let (mut client, mut connection) = connect(8);
        connection.unsent.admit(BACKLOG + 2).unwrap().queued();
        client.write_all(b"?").await.unwrap();
        for is_heard in [false, true] {
            connection.write_all(b"!").await.unwrap();
            assert_eq!(poll!(Box::pin(connection.read_u8())).is_ready(), is_heard);
        }
    }

    #[tokio::test]
    async fn a_backlog_does_not_keep_the_session_of_a_client_that_is_gone() {
        let (client, mut connection) = connect(8);
        connection.unsent.admit(2 * BACKLOG).unwrap().queued();
        drop(client);
        connection.write_all(b"!").await.unwrap_err();
        assert!(matches!(poll!(Box::pin(connection.read_u8())), Poll::Ready(Err(_))));
    }

    #[tokio::test]
    async fn a_client_that_takes_no_answers_is_not_read_from() {
        let (mut client, connection) = connect(8);
        let (open, slots) = (connection.open.clone(), connection._slot.semaphore().clone());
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
        let (_client, connection) = connect(8);
        let (mut reading, mut writing) = tokio::io::split(connection);
        let both = async { tokio::join!(writing.write_all(b"ten bytes!"), reading.read_u8()) };
        let (wrote, read) = tokio::time::timeout(2 * STALL_TIMEOUT, both).await.unwrap();
        assert_eq!(wrote.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(matches!(poll!(Box::pin(writing.write_all(b"bye"))), Poll::Ready(Err(_))));
    }
}
