//! The client of a request, through which a handler uses the server's budgets.

use std::{
    pin::Pin,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    task::{Context, Poll},
};

use axum::{
    body::{Body, Bytes, HttpBody},
    http::HeaderMap,
};
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use crate::http_server::{
    Caller, Hangup, Reservation, Room, Shed, Unread, Unsent, address::Usage, capacity::Capacity,
    request_body, request_budget::Account, slot_table::Identity, slots::Slot,
};

/// The state that a connection shares with its requests.
#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) capacity: Arc<Capacity>,
    /// Closes an HTTP connection at once.
    pub(crate) abort: CancellationToken,
    pub(crate) hangup: Hangup,
    /// The HTTP/2 stream that every connection may have.
    pub(crate) first_stream: Arc<Semaphore>,
    /// See [`HeadEnd`](crate::http_server::head_end::HeadEnd).
    pub(crate) ends_with_head: AtomicBool,
    /// Set from the handshake request on.
    pub(crate) websocket: OnceLock<WebSocket>,
    /// See [`Client::is_moved`].
    pub(crate) is_moved: AtomicBool,
    slot: Slot,
    address: Option<Arc<Usage>>,
    allowance: Arc<AtomicUsize>,
}

impl Link {
    /// For a new connection from `address`; none stands for a trusted proxy.
    pub(crate) fn new(capacity: Arc<Capacity>, address: Option<Arc<Usage>>) -> Arc<Self> {
        let abort = CancellationToken::new();
        Arc::new(Self {
            slot: Slot::take(capacity.clone(), address.clone(), &abort),
            capacity,
            abort,
            hangup: Hangup::default(),
            first_stream: Arc::new(Semaphore::new(1)),
            ends_with_head: AtomicBool::new(false),
            websocket: OnceLock::new(),
            is_moved: AtomicBool::new(false),
            address,
            allowance: Arc::default(),
        })
    }

    /// Returns whether the connection has a slot that newer connections cannot take.
    pub(crate) fn is_within_limits(&self) -> bool {
        self.slot.exceeded_limit().is_none()
    }
}

/// The budgets of a WebSocket.
#[derive(Debug)]
pub(crate) struct WebSocket {
    pub(crate) account: Account,
    pub(crate) unsent: Unsent,
    /// Of the last complete message, until its handler takes it.
    pub(crate) message: Mutex<Option<Reservation>>,
}

impl WebSocket {
    pub(crate) fn new(account: Account) -> Self {
        let unsent = account.capacity.responses.client(account.address.clone());
        Self { account, unsent, message: Mutex::default() }
    }
}

/// The sender of a request. Every request carries one in its extensions.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) link: Arc<Link>,
    account: Account,
}

impl Client {
    pub(crate) fn new(link: Arc<Link>, headers: &HeaderMap) -> Self {
        let (capacity, allowance) = (link.capacity.clone(), link.allowance.clone());
        let address = link.address.clone().or_else(|| capacity.addresses.forwarded_usage(headers));
        Self { link, account: Account { capacity, allowance, address } }
    }

    /// Returns the caller to which a [`Quota`](super::Quota) charges this client's requests.
    #[must_use]
    pub fn caller(&self) -> Caller {
        Caller(self.account.address.as_ref().map(|usage| usage.address))
    }

    /// The connection limit that this connection exceeds. Such a connection is closed after one response, or when
    /// newer ones evict it, unless it [reserves](Self::reserve) a slot.
    #[must_use]
    pub fn exceeded_limit(&self) -> Option<Shed> {
        self.link.slot.exceeded_limit()
    }

    /// Returns whether the connection has left the server's runtime for the one that
    /// [`Answer::runtime_for`](super::Answer::runtime_for) chose.
    #[must_use]
    pub fn is_moved(&self) -> bool {
        self.link.is_moved.load(SeqCst)
    }

    /// Moves the connection to a slot of `identity`, which clients cannot take. The caller has authenticated it.
    pub fn reserve(&self, identity: Identity) {
        self.link.slot.reserve(identity);
    }

    /// Calls [`reserve`](Self::reserve) when `body` is first read. For handlers that read a body only after they have
    /// authenticated its headers.
    pub fn reserve_on_read(&self, identity: Identity, body: Body) -> Body {
        Body::new(ReservingBody { body, claim: Some((self.clone(), identity)) })
    }

    /// Reads a body. It counts towards the request budget until the reservation is dropped.
    ///
    /// # Errors
    /// The body is too large, the server has no capacity for it, or the client broke off.
    pub async fn read_body(
        &self,
        headers: &HeaderMap,
        body: Body,
    ) -> Result<(Bytes, Reservation), Unread> {
        request_body::read(&self.account, headers, body).await
    }

    /// Capacity for a response, within the share of the client's address.
    #[must_use]
    pub fn room(&self) -> Room {
        self.account.capacity.responses.room_of(self.account.address.clone())
    }

    /// The reservation of the WebSocket message that was read last. Without a taker it ends with the next message.
    #[must_use]
    pub fn take_message(&self) -> Option<Reservation> {
        self.link.websocket.get()?.message.lock().take()
    }

    /// Treats all further bytes of the connection as WebSocket frames. None if some have been read already.
    pub(crate) fn begin_websocket(&self) -> Option<&WebSocket> {
        let is_exact = self.link.ends_with_head.load(SeqCst);
        is_exact.then(|| self.link.websocket.get_or_init(|| WebSocket::new(self.account.clone())))
    }
}

struct ReservingBody {
    body: Body,
    claim: Option<(Client, Identity)>,
}

impl HttpBody for ReservingBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if let Some((client, identity)) = self.claim.take() {
            client.reserve(identity);
        }
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
