//! Keeps the TCP congestion window of consensus connections open between large blocks.
//!
//! Linux halves the window of a connection for every retransmission timeout in which the connection
//! sends nothing (`tcp_slow_start_after_idle`), so a block after a pause takes several round trips.
//! Only the administrator can turn that off. Any acknowledged byte restarts the timeout, however, so
//! a tiny frame at short intervals preserves the window. Loss still shrinks the window as usual.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use libp2p::core::muxing::{StreamMuxer, StreamMuxerEvent, StreamMuxerExt as _};
use parking_lot::Mutex;
use tokio::time::{Instant, Interval, MissedTickBehavior};

/// The time between two frames. The retransmission timeout is at least 200 ms above the round trip.
const INTERVAL: Duration = Duration::from_millis(180);
/// How long the frames continue after a large block. An idle chain then sends nothing again.
const PERIOD: Duration = Duration::from_mins(10);

/// The time until which the connections of a node stay warm. Clones share the value.
#[derive(Clone, Debug, Default)]
pub(super) struct Warmth(Arc<Mutex<Option<Instant>>>);

impl Warmth {
    /// Records that the node publishes a message which exceeds TCP's initial window.
    pub(super) fn renew(&self) {
        *self.0.lock() = Some(Instant::now() + PERIOD);
    }

    fn is_wanted(&self) -> bool {
        self.0.lock().is_some_and(|until| Instant::now() < until)
    }
}

/// A Yamux connection that sends frames while its [`Warmth`] lasts. The large message that renews the
/// warmth also wakes the connection.
pub(super) struct KeepWarm<M> {
    muxer: M,
    warmth: Warmth,
    ticks: Interval,
}

impl<M> KeepWarm<M> {
    pub(super) fn new(muxer: M, warmth: Warmth) -> Self {
        let mut ticks = tokio::time::interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { muxer, warmth, ticks }
    }
}

type Polled<T, M> = Poll<Result<T, <M as StreamMuxer>::Error>>;

impl<M: StreamMuxer + Unpin> StreamMuxer for KeepWarm<M> {
    type Substream = M::Substream;
    type Error = M::Error;

    fn poll_inbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<M::Substream, M> {
        self.muxer.poll_inbound_unpin(cx)
    }

    fn poll_outbound(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<M::Substream, M> {
        self.muxer.poll_outbound_unpin(cx)
    }

    fn poll_close(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<(), M> {
        self.muxer.poll_close_unpin(cx)
    }

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Polled<StreamMuxerEvent, M> {
        while self.warmth.is_wanted() && self.ticks.poll_tick(cx).is_ready() {
            // Yamux resets an unused stream with a frame of 12 bytes, which the peer ignores.
            drop(self.muxer.poll_outbound_unpin(cx)?);
        }
        self.muxer.poll_unpin(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use libp2p::{core::upgrade::OutboundConnectionUpgrade as _, tcp::tokio::TcpStream, yamux};
    use tokio::{io::AsyncReadExt as _, net::TcpListener};

    use super::*;

    #[tokio::test]
    async fn an_idle_connection_sends_frames_only_after_a_large_message() {
        const RESET: u8 = 8;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let socket = tokio::net::TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut peer, _) = listener.accept().await.unwrap();
        let muxer = yamux::Config::default().upgrade_outbound(TcpStream(socket), "/yamux/1.0.0");
        let warmth = Warmth::default();
        let mut connection = KeepWarm::new(muxer.await.unwrap(), warmth.clone());
        assert!(!warmth.is_wanted());
        warmth.renew();
        tokio::spawn(poll_fn(move |cx| connection.poll_unpin(cx)));
        let three_resets = async {
            let (mut frame, mut resets) = ([0; 12], 0);
            while resets < 3 {
                peer.read_exact(&mut frame).await.unwrap();
                resets += u32::from(frame[3] == RESET);
            }
        };
        tokio::time::timeout(Duration::from_secs(30), three_resets).await.unwrap();
        *warmth.0.lock() = Some(Instant::now());
        assert!(!warmth.is_wanted());
    }
}
