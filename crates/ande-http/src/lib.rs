//! An HTTP server that bounds what its clients can hold: connections, time, and memory for answers that they do not take.

mod connection;
mod header_timeout;
mod outbox;
mod server;

pub use outbox::{Admitted, Outbox, Room, Unsent};
pub use server::{Answer, Server};
