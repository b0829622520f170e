//! Charges incoming WebSocket messages to the request budget.
//!
//! The WebSocket library allocates the declared length of a frame as soon as it has the header. The gate therefore
//! holds each frame back until all of it has arrived, and charges only the received bytes.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::{Buf as _, Bytes, BytesMut};
use tokio::{
    io::{AsyncRead, ReadBuf},
    time::{Sleep, sleep},
};

use crate::http_server::{Reservation, Shed, capacity::CHECK_INTERVAL, client::WebSocket};

/// Bytes read from the socket at once.
const CHUNK: usize = 8 << 10;
/// Charged for the task that handles a message.
const MESSAGE_OVERHEAD: usize = 1 << 10;
/// Maximum payload of a control frame (RFC 6455, section 5.5).
const MAX_CONTROL_PAYLOAD: usize = 125;

/// The header of a frame (RFC 6455, section 5.2).
#[derive(Debug)]
struct Header {
    is_final: bool,
    is_control: bool,
    payload: usize,
    /// Of header and payload.
    frame: usize,
}

impl Header {
    /// None while the length is incomplete.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let ([first, second], rest) = bytes.split_first_chunk()?;
        let (length_bytes, payload) = match second & 0x7f {
            126 => (2, u16::from_be_bytes(*rest.first_chunk()?).into()),
            127 => (8, u64::from_be_bytes(*rest.first_chunk()?)),
            short => (0, short.into()),
        };
        let payload = usize::try_from(payload).unwrap_or(usize::MAX);
        let mask_bytes = if second & 0x80 == 0 { 0 } else { 4 };
        Some(Self {
            is_final: first & 0x80 != 0,
            is_control: first & 0x08 != 0,
            payload,
            frame: payload.saturating_add(2 + length_bytes + mask_bytes),
        })
    }
}

/// The input that the gate needs next.
enum Need {
    Nothing,
    Bytes,
    Budget,
}

/// The reading side of one WebSocket.
#[derive(Debug, Default)]
pub(crate) struct MessageGate {
    /// Received bytes that are held back.
    buffer: BytesMut,
    /// Bytes that the library may read.
    released: Bytes,
    /// Outstanding bytes of an oversized frame, which the library discards without storing them.
    oversized: usize,
    /// Payload of the earlier fragments of the current message.
    fragments: usize,
    /// Of the current message.
    reservation: Option<Reservation>,
    timer: Option<Pin<Box<Sleep>>>,
}

impl MessageGate {
    /// Reads at most one frame. An error means that the connection must be closed.
    pub(crate) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        mut stream: Pin<&mut impl AsyncRead>,
        socket: &WebSocket,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.released.is_empty() {
            let is_stalled = match self.release(socket)? {
                Need::Nothing => continue,
                Need::Budget => true,
                Need::Bytes => {
                    let mut chunk = [0; CHUNK];
                    let mut chunk = ReadBuf::new(&mut chunk);
                    if stream.as_mut().poll_read(cx, &mut chunk)?.is_ready() {
                        if chunk.filled().is_empty() {
                            return Poll::Ready(Ok(()));
                        }
                        self.buffer.extend_from_slice(chunk.filled());
                        continue;
                    }
                    false
                }
            };
            let Some(reservation) = &self.reservation else { return Poll::Pending };
            // Stalled messages could wait for each other's bytes forever.
            if reservation.must_abort() || (is_stalled && reservation.is_slow()) {
                let reason = if is_stalled { Shed::RequestBytes } else { Shed::SlowRequest };
                socket.account.capacity.count(reason);
                (self.buffer, self.reservation) = Default::default();
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(CHECK_INTERVAL)));
            ready!(timer.as_mut().poll(cx));
            self.timer = None;
        }
        let length = self.released.len().min(out.remaining());
        out.put_slice(&self.released[..length]);
        self.released.advance(length);
        if self.released.is_empty() {
            // An empty slice would keep the allocation.
            self.released = Bytes::new();
        }
        Poll::Ready(Ok(()))
    }

    /// Releases the next frame if it is complete and charged.
    fn release(&mut self, socket: &WebSocket) -> io::Result<Need> {
        if self.oversized > 0 {
            let length = self.oversized.min(self.buffer.len());
            self.oversized -= length;
            self.released = self.buffer.split_to(length).freeze();
            return Ok(if length == 0 { Need::Bytes } else { Need::Nothing });
        }
        let Some(header) = Header::parse(&self.buffer) else { return Ok(Need::Bytes) };
        let (earlier, most) = match header.is_control {
            true => (0, MAX_CONTROL_PAYLOAD),
            false => (self.fragments, socket.account.capacity.limits.body_bytes),
        };
        if header.payload > most - earlier {
            // In a fragmented message the library would discard too much and lose the frame boundaries.
            if header.is_control || earlier > 0 {
                return Err(io::ErrorKind::InvalidData.into());
            }
            (self.oversized, self.reservation) = (header.frame, None);
            return Ok(Need::Nothing);
        }
        if !header.is_control {
            let received = earlier + self.buffer.len().min(header.payload);
            let reservation =
                self.reservation.get_or_insert_with(|| Reservation::new(socket.account.clone()));
            if !reservation.grow_to(MESSAGE_OVERHEAD + received) {
                return Ok(Need::Budget);
            }
        }
        if self.buffer.len() < header.frame {
            return Ok(Need::Bytes);
        }
        self.released = self.buffer.split_to(header.frame).freeze();
        if header.frame > CHUNK {
            // The rest would keep the large allocation.
            self.buffer = BytesMut::from(&self.buffer[..]);
        }
        match (header.is_control, header.is_final) {
            (true, _) => {}
            (false, false) => self.fragments += header.payload,
            (false, true) => {
                (self.fragments, *socket.message.lock()) = (0, self.reservation.take())
            }
        }
        Ok(Need::Nothing)
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::poll_fn,
        sync::{Arc, atomic::Ordering::SeqCst},
    };

    use tokio::{
        io::{AsyncWriteExt as _, DuplexStream},
        time::timeout,
    };

    use super::*;
    use crate::http_server::{
        capacity::Capacity,
        request_budget::{
            UPLOAD_TIMEOUT,
            tests::{BODY, account, capacity, reserve},
        },
    };

    const TEXT: u8 = 0x01;
    const FINAL: u8 = 0x80;
    const PING: u8 = 0x89;

    struct Session {
        client: DuplexStream,
        stream: DuplexStream,
        socket: WebSocket,
        gate: MessageGate,
    }

    impl Session {
        fn open(capacity: &Arc<Capacity>) -> Self {
            let (client, stream) = tokio::io::duplex(4 * BODY);
            let socket = WebSocket::new(account(capacity, 1));
            Self { client, stream, socket, gate: MessageGate::default() }
        }

        /// Sends bytes. Returns what the library gets next; none if it waits.
        async fn send(&mut self, bytes: &[u8]) -> Option<io::Result<Vec<u8>>> {
            self.client.write_all(bytes).await.unwrap();
            let mut out = vec![0; 2 * BODY];
            let mut out = ReadBuf::new(&mut out);
            let read = poll_fn(|cx| {
                self.gate.poll_read(cx, Pin::new(&mut self.stream), &self.socket, &mut out)
            });
            let read = timeout(10 * UPLOAD_TIMEOUT, read).await.ok()?;
            Some(read.map(|()| out.filled().to_vec()))
        }

        async fn passes(&mut self, frame: &[u8]) -> bool {
            self.send(frame).await.is_some_and(|read| read.unwrap() == frame)
        }
    }

    fn frame(first: u8, payload: usize) -> Vec<u8> {
        let length = match u16::try_from(payload) {
            Ok(short @ 0..126) => vec![0x80 | short as u8],
            Ok(medium) => [&[0xfe][..], &medium.to_be_bytes()].concat(),
            Err(_) => [&[0xff][..], &(payload as u64).to_be_bytes()].concat(),
        };
        [vec![first], length, vec![0; 4 + payload]].concat()
    }

    #[tokio::test(start_paused = true)]
    async fn a_frame_is_held_back_and_charged_as_it_arrives() {
        let capacity = capacity();
        let (mut session, frame) = (Session::open(&capacity), frame(FINAL | TEXT, BODY));
        assert!(session.send(&frame[..100]).await.is_none());
        assert_eq!(capacity.request_bytes.load(SeqCst), 0, "declared bytes do not count");
        assert_eq!(session.send(&frame[100..]).await.unwrap().unwrap(), frame);
        assert!(capacity.request_bytes.load(SeqCst) > BODY / 2);
        drop(session.socket.message.lock().take());
        assert_eq!(capacity.request_bytes.load(SeqCst), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn fragments_add_up_around_control_frames() {
        let mut session = Session::open(&capacity());
        for frame in [frame(TEXT, BODY / 2), frame(PING, 125), frame(0, BODY / 2)] {
            assert!(session.passes(&frame).await);
            assert!(session.socket.message.lock().is_none());
        }
        assert!(session.send(&frame(FINAL, 1)).await.unwrap().is_err());
        assert!(Session::open(&capacity()).send(&frame(PING, 126)).await.unwrap().is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn an_unfinished_message_is_aborted_when_its_bytes_are_needed() {
        let capacity = capacity();
        let mut session = Session::open(&capacity);
        assert!(session.send(&frame(FINAL | TEXT, BODY)[..BODY]).await.is_none());
        let _others = [2, 3].map(|host| reserve(&account(&capacity, host), BODY).unwrap());
        assert!(session.send(&[]).await.unwrap().is_err());
        assert_eq!(capacity.request_bytes.load(SeqCst), 2 * BODY);
    }

    #[tokio::test(start_paused = true)]
    async fn without_budget_a_small_message_waits_for_the_earlier_ones() {
        let capacity = capacity();
        let _others = [2, 3, 4, 5].map(|host| reserve(&account(&capacity, host), BODY).unwrap());
        let (mut session, frame) = (Session::open(&capacity), frame(FINAL | TEXT, 10_000));
        assert!(session.passes(&frame).await);
        let first = session.socket.message.lock().take();
        assert!(session.send(&frame).await.is_none());
        drop(first);
        assert_eq!(session.send(&[]).await.unwrap().unwrap(), frame);
    }
}
