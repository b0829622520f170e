//! A connection whose client must take its answers.

use std::{
    io,
    pin::Pin,
    sync::{Arc, atomic::Ordering::SeqCst},
    task::{Context, Poll, Waker, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, Sleep, sleep},
};
use tokio_util::sync::CancellationToken;

use crate::http_server::{
    Shed,
    capacity::{CHECK_INTERVAL, STALL_TIMEOUT},
    client::Link,
    head_end::HeadEnd,
    header_timeout::Arrivals,
    message_gate::MessageGate,
};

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
    link: Arc<Link>,
    pub(crate) arrivals: Arrivals,
    head_end: HeadEnd,
    gate: MessageGate,
    /// That of the server.
    shutdown: CancellationToken,
    /// While a write waits for the client: since when, and the timer for the next check.
    blocked: Option<(Instant, Pin<Box<Sleep>>)>,
    /// When a write first had to wait, until everything is written.
    behind_since: Option<Instant>,
    /// Who wanted to read meanwhile.
    reader: Option<Waker>,
    /// Why a write failed. Nothing more is read then, so that the session ends and its answers go.
    failure: Option<io::ErrorKind>,
}

impl<S> Connection<S> {
    pub(crate) fn new(stream: S, link: Arc<Link>, shutdown: CancellationToken) -> Self {
        let (arrivals, head_end, gate, blocked, behind_since, reader, failure) = Default::default();
        Self {
            stream,
            link,
            arrivals,
            head_end,
            gate,
            shutdown,
            blocked,
            behind_since,
            reader,
            failure,
        }
    }

    /// Bytes of WebSocket messages that wait to be written.
    fn backlog(&self) -> usize {
        self.link.websocket.get().map_or(0, |socket| socket.unsent.bytes())
    }

    /// Ready when the client has kept a write waiting for too long.
    fn poll_overdue(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let timer = || Box::pin(sleep(CHECK_INTERVAL));
        let behind_since = *self.behind_since.get_or_insert_with(Instant::now);
        let (since, check) = self.blocked.get_or_insert_with(|| (Instant::now(), timer()));
        let capacity = &self.link.capacity;
        while since.elapsed() < STALL_TIMEOUT && !capacity.must_evict_reader(behind_since.elapsed())
        {
            ready!(check.as_mut().poll(cx));
            *check = timer();
        }
        capacity.count(Shed::SlowResponse);
        Poll::Ready(())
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
                ready!(self.poll_overdue(cx));
                Err(io::ErrorKind::TimedOut.into())
            }
        };
        self.blocked = None;
        match (&written, self.link.websocket.get()) {
            (Ok(bytes), Some(socket)) => socket.unsent.written(*bytes),
            (Ok(_), None) => {}
            (Err(error), _) => self.failure = Some(error.kind()),
        }
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
        Poll::Ready(written)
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
        if self.link.hangup.is_wanted(cx.waker()) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        if self.blocked.is_some() || self.backlog() > BACKLOG {
            self.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let Self { stream, link, arrivals, head_end, gate, .. } = &mut *self;
        if let Some(socket) = link.websocket.get() {
            let read = ready!(gate.poll_read(cx, Pin::new(stream), socket, buf));
            return Poll::Ready(read.inspect_err(|_| link.hangup.now()));
        }
        let before = buf.filled().len();
        let read = Pin::new(stream).poll_read(cx, buf);
        if buf.filled().len() > before {
            arrivals.note();
            link.ends_with_head.store(head_end.note(&buf.filled()[before..]), SeqCst);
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
            && (self.shutdown.is_cancelled() || self.link.hangup.is_wanted(cx.waker()));
        let buf = if is_sent_away { &SERVICE_RESTART } else { buf };
        let written = Pin::new(&mut self.stream).poll_write(cx, buf);
        if let (Poll::Pending, Some(socket)) = (&written, self.link.websocket.get()) {
            // The library writes some messages by itself, such as an error that repeats a large id.
            socket.unsent.queue(buf.len().saturating_sub(socket.unsent.bytes()));
        }
        self.wrote(cx, written)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.blocked.is_none() && self.backlog() == 0 {
            self.behind_since = None;
        }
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
    use std::time::Duration;

    use futures::poll;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

    use super::*;
    use crate::http_server::{Client, Limits, capacity::Capacity};

    /// A client and its connection, between which so many bytes fit.
    fn connect(buffer: usize) -> (DuplexStream, Connection<DuplexStream>) {
        let (client, server) = tokio::io::duplex(buffer);
        let link = Link::new(Capacity::shared(Limits::default()), None);
        (client, Connection::new(server, link, CancellationToken::new()))
    }

    /// Makes the connection a WebSocket for which so many bytes wait.
    fn queue(connection: &Connection<DuplexStream>, bytes: usize) {
        connection.link.ends_with_head.store(true, SeqCst);
        let client = Client::new(connection.link.clone(), &Default::default());
        client.begin_websocket().unwrap().unsent.queue(bytes);
    }

    #[tokio::test]
    async fn a_client_is_heard_again_when_its_backlog_is_short() {
        let (mut client, mut connection) = connect(8);
        queue(&connection, BACKLOG + 2);
        client.write_all(&NORMAL_CLOSURE).await.unwrap();
        for is_heard in [false, true] {
            connection.write_all(b"!").await.unwrap();
            assert_eq!(poll!(Box::pin(connection.read_u8())).is_ready(), is_heard);
        }
    }

    #[tokio::test]
    async fn a_backlog_does_not_keep_the_session_of_a_client_that_is_gone() {
        let (client, mut connection) = connect(8);
        queue(&connection, 2 * BACKLOG);
        drop(client);
        connection.write_all(b"!").await.unwrap_err();
        assert!(matches!(poll!(Box::pin(connection.read_u8())), Poll::Ready(Err(_))));
    }

    #[tokio::test]
    async fn a_client_that_takes_no_answers_is_not_read_from() {
        let (mut client, connection) = connect(8);
        let open = connection.link.capacity.open.clone();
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
        assert_eq!(open.get(), 0);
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

    #[tokio::test(start_paused = true)]
    async fn a_trickling_reader_is_cut_off_only_when_its_memory_is_needed() {
        // The budget is 1 MiB.
        for (held, is_cut_off) in [(0, false), (1 << 20, true)] {
            let (mut client, mut connection) = connect(1);
            let room = connection.link.capacity.responses.room();
            assert!(room.grow(held));
            tokio::spawn(async move {
                while client.read_u8().await.is_ok() {
                    sleep(Duration::from_secs(1)).await;
                }
            });
            assert_eq!(connection.write_all(&[0; 100]).await.is_err(), is_cut_off);
        }
    }

    #[tokio::test]
    async fn small_responses_far_beyond_the_budget_cut_off_every_client_that_does_not_read() {
        let (_client, mut connection) = connect(1);
        queue(&connection, 1 << 30);
        assert!(matches!(poll!(Box::pin(connection.write_all(b"ab"))), Poll::Ready(Err(_))));
    }

    #[tokio::test]
    async fn a_waiting_message_counts_even_if_nobody_has_queued_it() {
        let (mut client, mut connection) = connect(1);
        queue(&connection, 0);
        let (link, message) = (connection.link.clone(), [0; 100]);
        let unsent = || link.websocket.get().unwrap().unsent.bytes();
        let mut write = Box::pin(connection.write_all(&message));
        assert!(poll!(write.as_mut()).is_pending());
        assert_eq!(unsent(), 99);
        let mut received = [0; 100];
        tokio::try_join!(write, client.read_exact(&mut received)).unwrap();
        assert_eq!(unsent(), 0);
    }
}
