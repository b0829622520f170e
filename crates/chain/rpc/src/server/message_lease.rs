//! Keeps a WebSocket message in the request budget until it is answered.
//!
//! jsonrpsee has no hook for a message. It does clone the extensions of the handshake once for the session, and those
//! of the session once for each message, directly after reading it. That copy lives until the response is ready.

use std::sync::Arc;

use ande_net::http_server::{Client, Reservation};

/// An extension of the handshake request that goes one step further with each clone.
#[derive(Debug)]
pub(crate) enum MessageLease {
    Handshake(Client),
    Session(Client),
    Message(Option<Arc<Reservation>>),
}

impl Clone for MessageLease {
    fn clone(&self) -> Self {
        match self {
            Self::Handshake(client) => Self::Session(client.clone()),
            Self::Session(client) => Self::Message(client.take_message().map(Arc::new)),
            Self::Message(reservation) => Self::Message(reservation.clone()),
        }
    }
}
